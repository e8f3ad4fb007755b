import { readYaml } from '#cli/files/yaml.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Diagnostic } from '#shared/errors.ts'

/** The keys that `init` writes because their defaults are less safe, and what each default does. */
const SAFER_KEYS = [
  {
    key: 'pin',
    value: 'pods',
    otherwise:
      'images are also pinned to digests in workloads such as Deployments, and Helm, Terraform and GitOps tools can report that as drift',
  },
  {
    key: 'staleWebhooks',
    value: 'evaluate',
    otherwise:
      'a webhook denies every request if it names a policy that is not deployed, so you must run deploy and sync in the right order',
  },
  {
    key: 'trialUntilDeny',
    value: 'true',
    otherwise: 'a policy that only audits can still block Pods while the functions are down',
  },
  {
    key: 'deployCheck',
    value: 'stop',
    otherwise:
      'a new version that fails the check of `countersign deploy` still gets the traffic, with only a warning',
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
