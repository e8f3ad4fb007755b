import { expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { readMap } from '#shared/tools/fleet/digest-map/role.ts'
import { readApplied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { findWeakenedPolicies } from '#shared/tools/fleet/sync/losses.ts'
import { removeWebhooks } from '#shared/tools/fleet/sync/sync.ts'
import { formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { CLUSTERS_SAYS } from '#test/sentences/clusters.ts'
import { POD_RULE } from '#test/shared/tools/webhook/policies.ts'
import { connect, createSubject, type Scene, sync } from './messages-setup.ts'

const MAPPED = { replacements: { tags: true } }
const LISTED = { replacements: {} }
const KINDS = ['MutatingAdmissionPolicyBinding', 'MutatingAdmissionPolicy', 'ClusterRole']
const COMMAND = `kubectl delete ${KINDS.join().toLowerCase()} countersign-digests`

/** No dry-run Pod is sent for a policy about Deployments, so a sync passes without an API server. */
const rule = (group: string, resource: string) => ({
  isValidating: true,
  spec: {
    matchConstraints: {
      resourceRules: [{ ...POD_RULE, apiGroups: [group], resources: [resource] }],
    },
  },
})
const policies = [rule('apps', 'deployments')]

test('a sync writes the webhooks of a cluster that is too old for the map, and then fails', async () => {
  const { status, error, warnings, changes } = await sync({ cluster: MAPPED, policies })
  expect([status, error]).toEqual(['failed', expect.stringContaining(CLUSTERS_SAYS.tooOldForMap)])
  expect(warnings).toContain('the webhooks are up to date all the same')
  expect(changes).not.toEqual([])
  expect((await sync({ cluster: MAPPED, policies, servesMap: true })).status).toBe('synced')
})

const OBJECTS = Object.values(createMap({ name: 'prod' })) as JsonObject[]

// biome-ignore format: one row per line
test.each<[string, Scene, unknown[]]>([
  ['names a map that is left', { objects: OBJECTS }, [expect.stringContaining(COMMAND)]],
  ['names a map that it may not read', { forbidden: /digests/ }, [expect.stringContaining(COMMAND)]],
  ['says nothing of a map that is gone', {}, []],
])('the sync that removes the twins %s', async (_, scene, said) => {
  const { wanted } = await generateObjects(await createSubject(MAPPED), TOKEN, undefined)
  const objects = [...wanted, ...(scene.objects ?? [])]
  const { warnings } = await sync({ ...scene, cluster: LISTED, policies, objects, servesMap: true })
  expect(warnings.filter((each) => each.includes('digest map'))).toEqual(said)
})

test('turning the map on or off weakens no policy', async () => {
  const all = [{}, rule('rbac.authorization.k8s.io', 'clusterroles')].map((each, at) => ({
    ...each,
    name: `p${at}`,
  }))
  const generate = async (members: object) =>
    (await generateObjects(await createSubject(members, all), TOKEN, undefined)).wanted
  const [on, off] = [await generate(MAPPED), await generate(LISTED)]
  expect([findWeakenedPolicies(on, off), findWeakenedPolicies(off, on)]).toEqual([[], []])
})

// biome-ignore format: one row per line
test.each<[string, Scene, string[], unknown[]]>([
  ['deletes the map, its binding first', {}, KINDS, []],
  ['deletes a map without its key', { cluster: {} }, KINDS, []],
  ['deletes only the role on an older cluster', { servesMap: false }, ['ClusterRole'], []],
  ['names the command if the login may only read an empty map', { forbidden: /^(DELETE|PUT)/ }, [], [expect.stringContaining(COMMAND)]],
  ['says nothing to a login without the key and its rights', { cluster: {}, forbidden: /digests/ }, [], []],
])('a removal %s', async (_, scene, kinds, said) => {
  const { deployment, cluster, hash } = await createSubject(scene.cluster ?? MAPPED, [])
  const client = connect({ objects: OBJECTS, servesMap: true, ...scene })
  const { signal } = new AbortController()
  const result = await removeWebhooks(deployment, cluster, client, { hash, signal, settleMs: 0 })
  expect([result.error, result.changes.map(({ kind }) => kind), result.warnings]).toEqual([undefined, kinds, said])
})

const ENTRY = {
  namespace: 'shop',
  owner: 'a',
  tag: 'r.test/a:1',
  digest: `sha256:${'a'.repeat(64)}`,
}
const FILLED = OBJECTS.map((each) =>
  each.kind === 'ClusterRole' ? { ...each, rules: formatMapRules([ENTRY]) } : each,
)

// biome-ignore format: one row per line
test.each<[string, Scene, string, number]>([
  ['empties a map that it may not delete', { forbidden: /^DELETE.*digests/ }, 'is empty', 0],
  ['empties a map whose policy it may not read', { forbidden: /admissionpolic.*digests/ }, 'is empty', 0],
  ['empties it if only the webhooks tell of the map', { cluster: {}, forbidden: /admissionpolic.*digests/ }, 'is empty', 0],
  ['only warns once the binding is deleted', { forbidden: /^(DELETE.*(policies|roles)|PUT.*)\/countersign-digests/ }, 'was not deleted', 1],
  ['fails if it may do neither', { forbidden: /^(DELETE|PUT).*digests/ }, 'failed', 1],
  ['fails if it cannot tell', { forbidden: /digests/ }, 'failed', 1],
])('a removal %s', async (_, scene, outcome, left) => {
  const { deployment, cluster, hash } = await createSubject(scene.cluster ?? MAPPED)
  const { wanted } = await generateObjects(await createSubject(MAPPED), TOKEN, undefined)
  const state = { objects: [...wanted, ...FILLED], servesMap: true, ...scene }
  const client = connect(state)
  const { signal } = new AbortController()
  const { status, error, warnings } = await removeWebhooks(deployment, cluster, client, { hash, signal, settleMs: 0 })
  if (outcome === 'failed') expect([status, error]).toEqual(['failed', expect.stringContaining(COMMAND)])
  else expect([status, warnings]).toEqual(['synced', [expect.stringContaining(`map ${outcome}`)]])
  delete state.forbidden
  expect((await readMap(client))?.tags).toHaveLength(left)
  expect((await readApplied({ deployment, cluster, hash }, client)).own).toEqual([])
})

test('a sync warns of a map that cannot work', async () => {
  const lenient = { spec: { validationConfigurations: { verifyDigest: false, required: false } } }
  const options = { mode: 'dry-run' } as const
  const { warnings } = await sync({
    cluster: MAPPED,
    policies: [lenient],
    servesMap: true,
    options,
  })
  expect(warnings).toContainEqual(expect.stringContaining('the digest map cannot work'))
})
