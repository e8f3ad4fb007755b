import { expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { piped } from '../command-setup.ts'
import { clusterPolicy, migrated, yamlOf } from '../world.ts'
import { kinds, objectOf, oldPolicy, TTL, translated } from './setup.ts'

const PATTERN = { pattern: { spec: { '=(hostPID)': false } } }
const POLICY = oldPolicy(PATTERN)
const [LEGACY, CEL] = ['kyverno.io/v2', 'policies.kyverno.io/v1']
const EXISTING = { evaluation: { mutateExisting: { enabled: true } } }
const TARGETS = { targetMatchConstraints: { resourceRules: [] } }
const noted = (level: string, text: string) => ({ level, message: expect.stringContaining(text) })

test.each<[string, string, string, string, object?]>([
  ['ClusterCleanupPolicy', LEGACY, 'cleanup', 'as a DeletingPolicy'],
  ['CleanupPolicy', LEGACY, 'cleanup', 'as a NamespacedDeletingPolicy'],
  ['DeletingPolicy', CEL, 'cleanup', 'deletes no objects'],
  ['NamespacedDeletingPolicy', CEL, 'cleanup', 'deletes no objects'],
  ['GeneratingPolicy', CEL, 'generate', 'creates no objects'],
  ['NamespacedGeneratingPolicy', CEL, 'generate', 'creates no objects'],
  ['MutatingPolicy', CEL, 'mutate', 'no existing objects', EXISTING],
  ['NamespacedMutatingPolicy', CEL, 'mutate', 'no existing objects', TARGETS],
])('a %s that needs Kyverno is left behind', async (kind, apiVersion, type, advice, spec = {}) => {
  const other = objectOf(apiVersion, kind, { spec })
  const { code, notes, rules } = await translated([POLICY, other])
  expect({ code, notes, rules }).toMatchObject({
    code: 1,
    notes: [noted('omitted', advice)],
    rules: [{ policies: ['old'] }, { kind, policy: 'web', name: '', type, policies: [] }],
  })
  expect(rules[1]?.namespace).toBe(/^(Namespaced|Cleanup)/.test(kind) ? 'shop' : undefined)
})

test('the summary counts cleanup policies', async () => {
  const input = yamlOf([POLICY, objectOf(LEGACY, 'CleanupPolicy', {})])
  const { out } = await countersign(['migrate', '-', '--validate', '--dry-run'], piped(input))
  expect(out).toContain('2 Kyverno rules: 1 translated, 1 left behind (1 cleanup)')
})

test('without --validate, a cleanup policy is named and keeps the exit code', async () => {
  expect(await migrated([clusterPolicy({}), objectOf(LEGACY, 'CleanupPolicy', {})])).toMatchObject({
    code: 0,
    notes: [noted('note', 'CleanupPolicy web')],
  })
})

const expiring = { labels: { [TTL]: '2d' } }

test.each<[string, object, string[]]>([
  ['a GlobalContextEntry', objectOf(LEGACY, 'GlobalContextEntry', {}), ['no global context']],
  ['an object that Kyverno would delete', objectOf('v1', 'Pod', {}, expiring), ['yourself']],
  [
    'a policy that Kyverno would delete',
    oldPolicy(PATTERN, {}, {}, { name: 'trial', ...expiring }),
    ['any policy that was migrated from it'],
  ],
  [
    'an exception that would never end',
    objectOf(CEL, 'PolicyException', {}, expiring),
    ['copy it', 'spec.expiresAt'],
  ],
  [
    'a MutatingPolicy for requests',
    objectOf(CEL, 'MutatingPolicy', {
      spec: { evaluation: { mutateExisting: { enabled: false } } },
    }),
    ['copy it'],
  ],
  ["another project's CleanupPolicy", objectOf('example.com/v1', 'CleanupPolicy', {}), []],
])('%s leaves no rule behind', async (_, other, texts) => {
  const { code, notes, rules } = await translated([POLICY, other])
  expect({ code, notes }).toMatchObject({
    code: 0,
    notes: texts.map((each) => noted('note', each)),
  })
  expect(rules.filter(({ policies }) => policies.length === 0)).toEqual([])
})

const ruleOf = (fields: object, metadata = {}) =>
  oldPolicy(
    {},
    {},
    { rules: [{ name: 'left', match: kinds('Pod'), ...fields }] },
    { name: 'other', ...metadata },
  )
const PATCH = { patchStrategicMerge: { metadata: { labels: { a: 'b' } } } }
const GENERATE = { generate: { kind: 'ResourceQuota' } }
const OMITTED = ruleOf({ validate: PATTERN, exclude: { roles: ['admin'] } })
const CAN_STAY = 'can stay in Kyverno up to 1.19'

test.each<[string, string | null, object[], string[]]>([
  ['an omitted rule can stay in 1.19', '1.19', [OMITTED], [CAN_STAY]],
  ['an omitted rule can stay for now if the release is not known', null, [OMITTED], [CAN_STAY]],
  [
    'a cleanup policy can stay in 1.19',
    '1.19',
    [objectOf(LEGACY, 'CleanupPolicy', {})],
    [CAN_STAY],
  ],
  ['an omitted rule has no effect in 1.20', '1.20', [OMITTED], ['have no effect']],
  ['a translated rule is not enforced in 1.20', '1.20', [POLICY], ['have not been enforced']],
  ['nothing about 1.20 if every rule is translated', '1.19', [POLICY], []],
  ['nothing about a kind that 1.20 runs', '1.20', [objectOf(CEL, 'DeletingPolicy', {})], []],
])('the hints say %s', async (_, version, input, texts) => {
  const { hints } = await translated(input, version)
  expect(hints.filter((hint) => hint.includes('1.20'))).toEqual(
    texts.map((each) => expect.stringContaining(each)),
  )
})

test.each<[string, object, string]>([
  ['generate', ruleOf(GENERATE), 'as a GeneratingPolicy for Kyverno'],
  ['namespaced generate', ruleOf(GENERATE, { namespace: 'shop' }), 'NamespacedGeneratingPolicy'],
  ['mutate', ruleOf({ mutate: PATCH }), 'as a MutatingPolicy, which Countersign applies'],
  [
    'mutate-existing',
    ruleOf({ mutate: { ...PATCH, targets: [{ kind: 'Secret' }] } }),
    'as a MutatingPolicy for Kyverno',
  ],
  ['validate', ruleOf({ validate: { assert: { object: {} } } }), 'write this rule in CEL'],
])(
  'the note on an omitted %s rule gives advice that works with 1.20',
  async (_, policy, advice) => {
    const { notes } = await translated([policy], '1.20')
    expect(notes).toMatchObject([noted('omitted', advice)])
    expect(notes[0]?.message).not.toMatch(/keep|stay/)
  },
)

test.each([
  ['1.19', 'stays with Kyverno, which runs it up to version 1.19'],
  ['1.20', 'has no effect until you rewrite it'],
])('without --validate, a note says what Kyverno %s does with a policy', async (version, text) => {
  const { notes } = await migrated([POLICY, clusterPolicy({})], [`--kyverno-version=${version}`])
  expect(notes[0]).toMatchObject(noted('note', text))
})
