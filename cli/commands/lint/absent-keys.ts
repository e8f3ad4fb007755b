import { readYaml } from '#cli/files/yaml.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Diagnostic } from '#shared/errors.ts'

/** The keys that `init` writes because their defaults are less safe, and what each default does. */
const SAFER_KEYS = [
  {
    key: 'pin',
    value: 'pods',
    otherwise:
      'digests are also written into workloads, which Helm, Terraform and GitOps tools can see as drift',
  },
  {
    key: 'staleWebhooks',
    value: 'evaluate',
    otherwise:
      'a webhook that names a policy which is not deployed denies every request, so the order of deploy and sync matters',
  },
  {
    key: 'trialUntilDeny',
    value: 'true',
    otherwise: 'a policy that only audits can still block Pods while the functions are down',
  },
  {
    key: 'deployCheck',
    value: 'stop',
    otherwise: 'deploy only warns when the new version fails its check, and gives it the traffic',
  },
]

/** Returns a note for each safer key that a config lacks. A key with any value is the user's choice. */
export async function findAbsentKeys(file: string, { clusters }: Config): Promise<Diagnostic[]> {
  // The parsed config cannot tell an absent key from one that is set to its default.
  const written: object = (await readYaml(file)).document.toJS()
  const isSet = (key: string) =>
    key in written || (key === 'pin' && clusters.every(({ pin }) => pin !== undefined))
  return SAFER_KEYS.filter(({ key }) => !isSet(key)).map(({ key, value, otherwise }) => ({
    path: file,
    message: `without \`${key}: ${value}\`, ${otherwise}. See docs/guides/upgrading.md#${key.toLowerCase()}`,
  }))
}
