import { expect, test } from 'vitest'
import { getName, objectsAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { LEFT_OUT_ANNOTATION } from '#shared/tools/fleet/digest-map/role.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { examineDigestMap, findMissingTwins } from '#shared/tools/fleet/status/digest-map.ts'
import { formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { isTwin } from '#shared/tools/webhook/verified-list/twin.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { connect, createSubject, type Scene } from '../sync/messages-setup.ts'

const commands = { kubectl: 'kubectl', sync: 'sync', update: 'run `sync`', doctor: 'doctor' }
const MAPPED = { replacements: { tags: true } }
const LISTED = { replacements: {} }
const { role, policy, binding } = createMap({ name: 'prod' })
const digest = `sha256:${'a'.repeat(64)}`
const toRules = (...owners: string[]) =>
  formatMapRules(owners.map((owner) => ({ namespace: 'shop', owner, tag: 'web:1', digest })))
const rules = toRules('a')
const having = (...objects: object[]) => ({ objects: objects as JsonObject[] })
const withRole = (more: object) => having({ ...role, ...more }, policy, binding)
const ALL = withRole({ rules })
const MISSING = ['fail digest-map-missing']
const CHANGED = ['fail digest-map-changed']

async function examine(scene: Scene, state?: 'unbound') {
  const { cluster } = await createSubject(scene.cluster ?? MAPPED, [])
  const client = connect({ servesMap: true, ...scene })
  return examineDigestMap({ client, cluster, commands }, state)
}

// biome-ignore format: one row per line
test.each<[string, Scene, string[], number?]>([
  ['is complete', ALL, [], 1],
  ['was never refreshed', withRole({}), [], 0],
  ['lacks its role', having(policy, binding), MISSING],
  ['lacks its policy', having(role, binding), MISSING, 0],
  ['lacks its binding', having(role, policy), MISSING, 0],
  ['has a policy with a further field', having(role, { ...policy, spec: { ...(policy.spec as object), more: 1 } }, binding), CHANGED, 0],
  ['has a binding with other selectors', { ...ALL, cluster: { ...MAPPED, platform: 'rancher' } }, CHANGED, 1],
  ['has a rule with a real right', withRole({ rules: [{ ...rules[0], apiGroups: [''] }] }), CHANGED, 1],
  ['has a name that the policy cannot use', withRole({ rules: [{ ...rules[0], resourceNames: ['a'] }] }), CHANGED, 0],
  ['has a fallback, which is not counted', withRole({ rules: toRules('a', '~') }), [], 1],
  ['has names out of order', withRole({ rules: [{ ...rules[0], resourceNames: ['ab', 'aa'].map((owner) => `shop ${owner} web:1@${digest}`) }] }), CHANGED, 2],
  ['is aggregated', withRole({ aggregationRule: {} }), CHANGED, 0],
  ['is full', withRole({ rules, metadata: { ...role.metadata, annotations: { [LEFT_OUT_ANNOTATION]: '2' } } }), ['fail digest-map-full'], 1],
  ['has a policy that may not be read', { ...ALL, forbidden: /^GET .*mutatingadmission/ }, ['unknown replacements-unread'], 1],
  ['is on an older cluster', { servesMap: false }, ['fail digest-map-unsupported']],
  ['has lost its key', { ...ALL, cluster: LISTED }, ['note digest-map-left-over']],
  ['has lost its list', { ...ALL, cluster: { kubernetes: '1.36' } }, ['note digest-map-left-over']],
  ['is off, and may not be read', { ...ALL, cluster: LISTED, forbidden: /digests/ }, []],
  ['is off, and gone', { cluster: LISTED }, []],
])('status judges a digest map that %s', async (...[, scene, types, mappedTags]) => {
  const found = await examine(scene)
  expect(found.problems.map(({ level, type }) => `${level} ${type}`)).toEqual(types)
  expect(found.mappedTags).toBe(mappedTags)
})

test('the advice for a missing binding does not undo the revocation of the list', async () => {
  const { problems } = await examine(having(role, policy), 'unbound')
  expect(problems[0]?.fix).toMatch(/^once the verified list's binding may be restored, run/)
})

test('status names the webhooks that lack their twin', async () => {
  const generate = async (members: object) =>
    (await generateObjects(await createSubject(members), TOKEN, undefined)).wanted
  const [wanted, older] = [await generate(MAPPED), await generate(LISTED)]
  const alone = wanted.map((each) => ({
    ...each,
    webhooks: objectsAt(each, 'webhooks').filter((webhook) => !isTwin(readReach(webhook))),
  }))
  const pinning = alone.find((each) => getName(each).startsWith('zzz'))?.webhooks[0]?.name
  const find = (stored: JsonObject[], files = wanted) =>
    findMissingTwins(stored, files, commands).map(({ message }) => message)
  expect([find(wanted), find(older, older), find(older), find(alone)]).toEqual([
    [],
    [],
    [expect.stringMatching(`^workloads that name tags do not come back.*: ${pinning}$`)],
    [expect.stringMatching(`^some tags get no digest.*: ${pinning}$`)],
  ])
})
