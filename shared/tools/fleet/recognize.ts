import { type KubeClient, KubeStatusError } from '../../cluster/kube-client.ts'
import { AdmissionError } from '../../errors.ts'
import { getName, objectsAt, stringAt, stringsAt } from '../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../json.ts'
import { labelsIn } from '../../policy/selector.ts'
import { PLATFORMS, type PlatformName, type Signs } from '../webhook/platforms.ts'

export { findPluginNamespaces, type PluginNamespace } from './plugins.ts'

const ADMISSION = '/apis/admissionregistration.k8s.io/v1'

/**
 * Detects a cluster's platform, if possible, and its version as `1.34`. Signs of a platform that
 * the login may not read are ignored. Throws if the cluster does not answer.
 */
export async function recognizeCluster(
  client: KubeClient,
  server?: URL,
): Promise<{ platform?: PlatformName; kubernetes: string }> {
  const { platforms, kubernetes } = await listShownPlatforms(client, server)
  const [platform] = platforms
  return { ...(platform && { platform }), kubernetes }
}

/** Lists every platform that the cluster appears to run on, in the order of `PLATFORMS`. */
export async function listShownPlatforms(
  client: KubeClient,
  server?: URL,
): Promise<{ platforms: PlatformName[]; kubernetes: string }> {
  const { version, kubernetes } = await readVersion(client)
  const signs = {
    version,
    host: server?.hostname ?? '',
    path: server?.pathname ?? '',
    ...(await readSigns(client)),
  }
  const names = Object.keys(PLATFORMS) as PlatformName[]
  return { platforms: names.filter((name) => PLATFORMS[name].isShownBy(signs)), kubernetes }
}

/**
 * The whole version of the API server's program, and the minor version whose APIs and features it
 * has, such as `1.34`. The two differ if the server runs with `--emulated-version`.
 */
export async function readVersion(
  client: KubeClient,
): Promise<{ version: string; kubernetes: string }> {
  const { body } = await client.send({ path: '/version' })
  const version = stringAt(body, 'gitVersion')
  const kubernetes = /^v?(1\.\d+)/.exec(version)?.[1]
  if (kubernetes === undefined)
    throw new AdmissionError(
      'CLUSTER_RESPONSE_INVALID',
      'GET /version: the response has no version',
    )
  const emulated = parseMinorMember(body, 'emulationMinor')
  return { version, kubernetes: emulated === undefined ? kubernetes : `1.${emulated}` }
}

/** The minor version whose features the API server has, such as 34. Undefined if it names none. */
export async function readMinor(client: KubeClient): Promise<number | undefined> {
  const { body } = await client.send({ path: '/version' })
  return parseMinorMember(body, 'emulationMinor') ?? parseMinorMember(body, 'minor')
}

function parseMinorMember(version: JsonValue | undefined, member: string): number | undefined {
  // Managed clusters write `31+`.
  const digits = /^\d+/.exec(stringAt(version, member))?.[0]
  return digits === undefined ? undefined : Number(digits)
}

async function readSigns(client: KubeClient): Promise<Omit<Signs, 'version' | 'host' | 'path'>> {
  const read = (path: string, member: string, query = {}) =>
    client.send({ path, query }).then(({ body }) => objectsAt(body, member), ifUnreadable)
  const [groups, namespaces, nodes, mutating, bindings] = await Promise.all([
    read('/apis', 'groups'),
    // The login of a sync may list namespaces, but not get one.
    read('/api/v1/namespaces', 'items', { fieldSelector: 'metadata.name=kube-system' }),
    read('/api/v1/nodes', 'items', { limit: '1' }),
    read(`${ADMISSION}/mutatingwebhookconfigurations`, 'items'),
    read(`${ADMISSION}/validatingadmissionpolicybindings`, 'items'),
  ])
  const denying = bindings.filter((each) =>
    stringsAt(each, 'spec', 'validationActions').includes('Deny'),
  )
  return {
    apiGroups: groups.map((group) => stringAt(group, 'name')),
    systemLabels: labelsIn(namespaces.find((each) => getName(each) === 'kube-system') ?? {}),
    admission: [...mutating, ...denying].map(getName),
    node: getName(nodes[0] ?? {}),
  }
}

function ifUnreadable(thrown: unknown): JsonObject[] {
  if (thrown instanceof KubeStatusError && [403, 404].includes(thrown.status)) return []
  throw thrown
}
