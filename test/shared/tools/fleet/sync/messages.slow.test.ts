import { expect, test } from 'vitest'
import { formatResult, formatSkipped } from '#cli/commands/sync/report.ts'
import { notePlatform } from '#shared/tools/fleet/inspect/cluster/platform.ts'
import { notePlatformExclusions } from '#shared/tools/fleet/inspect/cluster/uncovered-namespaces.ts'
import { recorder } from '#test/cli/harness.ts'
import { hashOf } from '#test/fakes/review.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { DRY_RUN_SAYS, PLATFORM_SAYS, SYNC_SAYS } from '#test/sentences/sync.ts'
import { TOKEN_SAYS } from '#test/sentences/tokens.ts'
import { POD_RULE } from '#test/shared/tools/webhook/policies.ts'
import { connect, createSubject, type Scene, sync } from './messages-setup.ts'

// What a sync says. The tests in test/cluster/ check what it does to a real API server.

const NAME = 'kubernetes.io/metadata.name'
const NEWER = 'n'.repeat(32)
const QUOTA = 'exceeded quota'
const PRIVATE = { bearer: [hashOf('bearer')] }
const OPENSHIFT = storedNamespace('openshift-dns', { 'openshift.io/run-level': '0' })

const about = (resource: string) => ({
  isValidating: true,
  spec: { matchConstraints: { resourceRules: [{ ...POD_RULE, resources: [resource] }] } },
})
const answering = (status: number): Scene => ({
  options: { mode: 'check', fetch: async () => new Response('', { status }) },
})
const DOWN: Scene = {
  options: { mode: 'check', fetch: () => Promise.reject(new Error('ECONNREFUSED')) },
}

// biome-ignore format: one row per line
test.each<[string, Scene, string | RegExp]>([
  ['no webhook is called', {}, DRY_RUN_SAYS.notAnswered],
  ['no webhook of a ValidatingPolicy is called', { policies: [about('pods')] }, DRY_RUN_SAYS.validatingUnanswered],
  ['no namespace is covered', { cluster: { webhooks: { namespaceSelector: { matchExpressions: [{ key: 'a', operator: 'Exists' }] } } } }, DRY_RUN_SAYS.notSent],
  ['a quota refuses the Pod', { refusal: QUOTA }, DRY_RUN_SAYS.refusedEarlier('mutate', QUOTA)],
  ['the Pod has to pass somewhere', { refusal: QUOTA }, DRY_RUN_SAYS.letItPass(QUOTA)],
  ['the Pod could pass in default', { refusal: QUOTA }, DRY_RUN_SAYS.letItPassInDefault],
  ['the API server cannot call', { ...DOWN, cluster: PRIVATE, applied: {}, failure: 'EOF' }, DRY_RUN_SAYS.callFailed],
  ['the API server lacks the CA', { cluster: PRIVATE, failure: 'signed by unknown authority' }, DRY_RUN_SAYS.caUnknownToCluster],
  ['the functions are down', DOWN, DRY_RUN_SAYS.validateDown],
  ['the functions may not be deployed', DOWN, DRY_RUN_SAYS.deployThis],
  ['the functions are in another mode', { cluster: { mode: 'audit' } }, DRY_RUN_SAYS.enforcing],
  ['calls are throttled', answering(429), DRY_RUN_SAYS.throttled],
  ['calls are throttled under Ignore', { ...answering(429), cluster: { webhooks: { forceIgnore: true } } }, DRY_RUN_SAYS.throttledAtAll],
  ['calls are forbidden', answering(403), DRY_RUN_SAYS.forbidden],
  ['somebody else writes', { hasConflict: true }, SYNC_SAYS.otherSync],
  ['a flag made the webhooks fail open', { applied: { webhooks: { forceIgnore: true } } }, SYNC_SAYS.keepChoice('forceIgnore', 'true')],
  ['a policy is about namespaces', { policies: [about('namespaces')] }, SYNC_SAYS.locksOut('p')],
  ['there is no token', { options: { token: undefined } }, TOKEN_SAYS.needed],
  ['the applied token is revoked', { applied: {}, cluster: { tokens: [hashOf(NEWER)] }, options: { token: undefined } }, TOKEN_SAYS.appliedIsRevoked],
  ['the saved token is not deployed', { applied: {}, cluster: { tokens: [TOKEN, NEWER].map(hashOf) }, options: { mode: 'check', token: undefined, savedTokens: [{ file: 'prod.token', token: NEWER }] } }, TOKEN_SAYS.savedIsNotDeployed('prod')],
  ['the config does not name OpenShift', { groups: ['config.openshift.io'] }, PLATFORM_SAYS.openShiftNotNamed],
  ['a platform takes namespaces away', { applied: {}, objects: [OPENSHIFT], cluster: { platform: 'openshift' }, options: { mode: 'check' } }, PLATFORM_SAYS.stopsCovering('openshift-dns')],
  ['Autopilot would reject a rule', { cluster: { platform: 'gke-autopilot' }, policies: [about('nodes')] }, PLATFORM_SAYS.rejectsNodes('p')],
  ['AKS Automatic would reject mutate', { cluster: { platform: 'aks-automatic', kubernetes: '1.35' } }, PLATFORM_SAYS.stopPinning],
])('a sync says that %s', async (_, scene, says) => {
  const { error, warnings } = await sync(scene)
  const sentence = typeof says === 'string' ? expect.stringContaining(says) : expect.stringMatching(says)
  expect([error, ...warnings]).toContainEqual(sentence)
})

test.each([
  ['Node', 'gk3-a'],
  ['MutatingWebhookConfiguration', 'sasecret-redacter.config.common-webhooks.networking.gke.io'],
])('a cluster whose %s shows Autopilot needs more than the platform gke', async (kind, name) => {
  const objects = [{ kind, metadata: { name } }]
  const { cluster } = await createSubject({ platform: 'gke' })
  const [first] = await notePlatform(connect({ objects, version: 'v1.34.0-gke.1' }), cluster)
  expect(first?.message).toBe(PLATFORM_SAYS.autopilotNamedGke)
})

const MANAGED_BY = 'kubernetes.azure.com/managedby'
const leaveOut = (kind: string, key: string, value: string) => ({
  kind: `${kind}WebhookConfiguration`,
  webhooks: [
    {
      name: 'a',
      namespaceSelector: { matchExpressions: [{ key, operator: 'NotIn', values: [value] }] },
    },
  ],
})

test("a team's namespace with the platform's label is named", () => {
  const stored = [leaveOut('Validating', MANAGED_BY, 'aks')]
  const namespaces = [{ name: 'shop', labels: { [NAME]: 'shop', [MANAGED_BY]: 'aks' } }]
  expect(
    notePlatformExclusions(namespaces, stored, { platform: 'aks', wanted: stored }),
  ).toMatchObject([{ message: expect.stringMatching(PLATFORM_SAYS.strayLabel('shop')) }])
})

test('a namespace that the platform keeps out of mutate alone is named', () => {
  const name = 'gke-gmp-system'
  const stored = [leaveOut('Mutating', NAME, name), leaveOut('Validating', 'a', 'b')]
  const namespaces = [{ name, labels: { [NAME]: name } }]
  expect(notePlatformExclusions(namespaces, stored, { platform: 'gke' })).toMatchObject([
    { message: expect.stringMatching(PLATFORM_SAYS.unpinned(name)) },
  ])
})

test('the report has the changes, the verified list and the clusters that were skipped', () => {
  const list = {
    status: 'refreshed' as const,
    written: true,
    entries: 1,
    until: 'noon',
    mappedTags: 2,
    errors: [],
  }
  const report = formatResult(
    recorder().io,
    {
      ...{ cluster: 'one', status: 'synced', paused: false, tested: false, warnings: [] },
      changes: [{ action: 'delete', kind: 'ClusterRole', name: 'a' }],
      replacements: { ...list, warnings: ['it was edited'] },
    },
    { showsDiff: false },
  )
  expect(report + formatSkipped(['two'])).toBe(`one: synced
  delete ClusterRole a
  verified list: 1 entry, valid until noon
  digest map: 2 tags
  warning: it was edited
the rollout stopped before two
`)
})
