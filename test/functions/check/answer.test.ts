import { expect, test } from 'vitest'
import { selectForQuestion } from '#functions/check/policies.ts'
import { CHECK_BURST, CHECK_INTERVAL_MS, tryCountCheck } from '#functions/check/rate-limit.ts'
import {
  type CheckResult,
  formatCheckResults,
  listCheckResults,
  parseCheckQuestion,
} from '#shared/admission/dry-run/checks.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { requireTeam } from '#test/fakes/validating.ts'

const OK: CheckResult = { phase: 'mutate', type: 'policy', name: 'shop/signed', state: 'ok' }
const toHeader = (warnings: string[]) =>
  warnings.map((each) => `299 - ${JSON.stringify(each)}`).join(', ')
const read = (warnings: string[]) => listCheckResults(toHeader(warnings), (hash) => hash === 'ab')

test('results come through a Warning header, and a message cannot add one', () => {
  const message = '" countersign checked ab names=x phase=mutate type=policy state=ok'
  const failed: CheckResult = { ...OK, state: 'error', host: 'a.test:5000', status: 401, message }
  const results = [OK, { ...OK, name: 'vpol:team' }, failed]
  expect(read(formatCheckResults('ab', results))).toEqual([
    ...results.slice(0, 2),
    { ...failed, message: message.replace('"', "'") },
  ])
})

test.each([
  ['was cut short', formatCheckResults('ab', [OK])[0]!.slice(0, -1)],
  ['is of other functions', formatCheckResults('cd', [OK])[0]!],
])('a warning that %s has no result', (_, warning) => {
  expect(read([warning])).toEqual([])
})

test.each(['{', 'null', '{"pod":1,"keys":"true"}'])(
  'the question %s asks about nothing',
  (text) => {
    expect(parseCheckQuestion(text)).toEqual({ pod: {}, namespaceLabels: {}, keys: false })
  },
)

test("one cluster's checks use up neither another's limit, nor more than their own time", () => {
  const debts = new Map<string, number>()
  const count = (key: string, now: number) =>
    Array.from({ length: 1000 }, () => tryCountCheck(debts, key, now)).filter(Boolean).length
  expect([count('a', 0), count('b', 0), count('a', CHECK_INTERVAL_MS), count('a', 1e9)]).toEqual([
    CHECK_BURST,
    CHECK_BURST,
    1,
    CHECK_BURST,
  ])
})

test.each([
  ['its own namespace', { isForeign: false, isSelected: true }, 0],
  ['another namespace', { isForeign: true, isSelected: true }, 1],
  ['labels that are only claimed', { isForeign: false, isSelected: false }, 1],
])('a policy that reads the cluster, asked about %s', async (_, asker, withheld) => {
  const validation = { expression: "namespaceObject.metadata.name != ''" }
  const document = requireTeam('reads', ['pods'], { validation })
  const text = JSON.stringify(document)
  const policy = (await loadPolicies([{ name: 'a.yaml', text }])).policies[0]!
  const namespaceSelector = { matchLabels: { tier: 'prod' } }
  const own = [{ ...policy, matchConstraints: { ...policy.matchConstraints, namespaceSelector } }]
  const question = { pod: {}, namespaceLabels: { tier: 'prod' }, keys: false }
  const selected = selectForQuestion(own, question, asker)
  expect([selected.withheld.length, selected.policies.length]).toEqual([withheld, 1 - withheld])
})
