import { expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { piped } from '../command-setup.ts'
import { clusterPolicy, migrated, yamlOf } from '../world.ts'
import { objectOf, oldPolicy, TTL, translated } from './setup.ts'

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
    ['any policy that is made of it'],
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
