import { describe, expect, test } from 'vitest'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { podText } from '../pods.ts'
import { policy, scanned } from '../scanned.ts'

const never = {
  ...policy('never', 'false'),
  metadata: { name: 'never', labels: { controlId: 'C-1' } },
}
const POLICIES = [never, policy('always', 'true')]

const waiversOf = ({ objects }: ScanReport) =>
  objects.flatMap(({ findings }) => findings.map(({ waiver }) => waiver))

function expectOutcome(report: ScanReport, exitCode: number, remark: string): void {
  const diagnostics = [
    ...report.faults,
    ...report.notices.filter(({ type }) => type === 'stale-waiver'),
  ]
  expect(diagnostics).toMatchObject(
    remark
      ? [{ message: expect.stringContaining(remark), place: { line: expect.any(Number) } }]
      : [],
  )
  expect(report.exitCode).toBe(exitCode)
  expect(waiversOf(report).map(Boolean)).toEqual([exitCode === 0])
}

describe('a comment', () => {
  const COMMENT = '# countersign-ignore never until=2027-03-01 Old app, see #7\n'

  test.each([
    ['names a control', '-ignore C-1 until=2027-03-01 why', 0, ''],
    ['ends today', '-ignore never until=2026-01-01 why', 0, ''],
    ['ends this instant', '-ignore never until=2026-01-01T01:00:00+01:00 why', 0, ''],
    ['is partly unused', '-ignore never, always until=2027-03-01 why', 0, 'no finding of always'],
    ['ended yesterday', '-ignore never until=2025-12-31 why', 1, 'expired on 2025-12-31'],
    ['names no known policy', '-ignore all until=2027-03-01 why', 1, 'no such policy'],
    ['is prose', ' ignores nothing here', 1, ''],
    ['has no end', '-ignore never why', 2, 'no end date'],
    ['ends on no day', '-ignore never until=2027-02-30 why', 2, 'invalid end date'],
    ['has no reason', '-ignore never until=2027-03-01 --', 2, 'no reason'],
    ['names nothing', '-ignore until=2027-03-01 why', 2, 'must list policies'],
    ['has a wildcard', '-ignore * until=2027-03-01 why', 2, 'without wildcards'],
    ['names the API server', '-ignore API server until=2027-03-01 why', 2, 'must list policies'],
    ['is misspelt', '-ignroe never until=2027-03-01 why', 2, 'does not start with'],
  ])('that %s', async (_, rest, exitCode, remark) => {
    expectOutcome(await scanned(`# countersign${rest}\n${podText()}`, POLICIES), exitCode, remark)
  })

  test('suppresses for its own object only', async () => {
    const report = await scanned(
      `${podText('a')}---\n${COMMENT}${podText('b')}---\n${podText('c')}`,
      POLICIES,
    )
    const waiver = {
      by: 'comment',
      reason: 'Old app, see #7',
      until: '2027-03-01',
      place: { line: 10 },
    }
    expect(waiversOf(report)).toMatchObject([undefined, waiver, undefined])
  })

  test('for a skipped policy is not stale', async () => {
    const report = await scanned(COMMENT + podText(), POLICIES, { skip: ['never'], isStrict: true })
    expect(report.exitCode).toBe(0)
  })
})

describe('a PolicyException', () => {
  const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })
  const naming = (name: string, kind = 'ValidatingAdmissionPolicy') => ({
    policyRefs: [{ kind, name }],
  })
  const exception = (spec: object) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'old' },
    spec: {
      ...naming('never'),
      expiresAt: '2026-01-01T00:00:00Z',
      properties: { reason: 'why' },
      ...spec,
    },
  })

  test.each([
    ['has no conditions', {}, 0, ''],
    ['matches a default', when("object.spec.restartPolicy == 'Always'"), 0, ''],
    ['does not match', when("request.namespace == 'shop'"), 1, 'is unused'],
    ['ends in an error', when('object.nothing == 1'), 1, 'no such key'],
    ['reads an unknown user', when("request.userInfo.username != 'x'"), 1, 'depends on the user'],
    ['reads an unknown class', when('object.spec.priority == 0'), 1, 'default PriorityClass'],
    ['has expired', { expiresAt: '2025-12-31T23:59:59Z' }, 1, 'expired'],
    ['names no known policy', naming('other'), 1, 'no such policy'],
    ['names another kind', naming('never', 'ValidatingPolicy'), 1, ''],
    ['has no end', { expiresAt: null }, 2, 'needs an end'],
    ['has no reason', { properties: null }, 2, 'needs a reason'],
    ['does not compile', when('1 +'), 2, 'compilation failed'],
    ['misspells a field', { matchCondition: [] }, 2, 'unknown field'],
    ['lists images', { images: ['web:1'] }, 2, 'only matchConditions'],
  ])('that %s', async (_, spec, exitCode, remark) => {
    expectOutcome(await scanned(podText(), [...POLICIES, exception(spec)]), exitCode, remark)
  })

  test('does not take the manifest for the stored object', async () => {
    const unchanged = exception(when('object.spec == oldObject.spec'))
    expectOutcome(await scanned(podText(), [never, unchanged], { operation: 'UPDATE' }), 1, '--old')
  })

  test('does not match on a guess', async () => {
    const guess = exception(when("!authorizer.path('/x').check('get').allowed()"))
    expectOutcome(
      await scanned(podText(), [never, guess], { user: { username: 'ann' } }),
      1,
      'matches only if',
    )
  })
})
