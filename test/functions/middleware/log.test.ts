import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { toDecisionRecord } from '#functions/middleware/log.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { admitted, denied } from '#shared/admission/response.ts'
import { parseReview } from '#shared/admission/review.ts'
import type { EngineDecision } from '#shared/engine/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { policyEvents } from '#shared/events/from-review.ts'
import { parseJson } from '#shared/json.ts'
import { admitInAuditMode, decide } from '#shared/policy/decide.ts'
import type { PolicyResult } from '#shared/policy/denial-message.ts'
import { review, sampleRequest } from '#test/fakes/review.ts'
import { validate } from '#test/shared/engine/validating/setup.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'

function result(status: PolicyResult['status'], policy: string): PolicyResult {
  return { policy, validationActions: ['Deny'], status, message: 'it is so' }
}

function ruled(results: readonly PolicyResult[]): EngineDecision {
  return { patch: [], record: {}, ...decide(results) }
}

test.each<{ name: string; decision?: EngineDecision; error?: AdmissionError; cause?: string }>([
  { name: 'what is admitted has none', decision: admitted() },
  { name: 'a policy that says no', decision: ruled([result('fail', 'a')]), cause: 'rejected' },
  {
    name: 'a policy that cannot tell, beside one that says no',
    decision: ruled([result('fail', 'a'), result('error', 'b')]),
    cause: 'inconclusive',
  },
  {
    name: 'an error outside of any policy',
    decision: denied('no verdict in time', { code: 500, reason: 'InternalError' }),
    error: new AdmissionError('DEADLINE_EXCEEDED', 'no verdict in time'),
    cause: 'inconclusive',
  },
  {
    name: 'what audit mode lets in although the result is inconclusive',
    decision: admitInAuditMode(ruled([result('error', 'b')])),
    cause: 'inconclusive',
  },
  { name: 'a review that nobody could read has none', error: new AdmissionError('INTERNAL', 'x') },
])('the cause of a denial: $name', ({ decision, error, cause }) => {
  const outcome = { policySet: '', error, ...(decision && { decision }) }
  const record = toDecisionRecord({ name: 'prod' }, 'validate', outcome, nodeHash)
  expect(record.cause).toBe(cause)
})

test.each([
  ['rejected', 'the dry-run Pod, whose image no policy can verify', true, undefined],
  ['inconclusive', 'a real Pod of that name', false, undefined],
  [
    'inconclusive',
    'the dry-run Pod if the function fails',
    true,
    new AdmissionError('INTERNAL', 'x'),
  ],
])('the cause is %s for %s', (cause, _, dryRun, error) => {
  const request = parseReview(parseJson(JSON.stringify(review({ name: DRY_RUN_POD, dryRun }))))
  const outcome = { policySet: '', request, error, decision: ruled([result('error', 'a')]) }
  expect(toDecisionRecord({ name: 'prod' }, 'validate', outcome, nodeHash).cause).toBe(cause)
})

test('only the response has the credentials of a URL that a policy quotes', async () => {
  const quote = "'calls https://ci:hunter2@hooks.example.com/a?token=hunter2'"
  const policy = validatingDocument({
    validations: [{ expression: 'false', messageExpression: quote }],
    auditAnnotations: [{ key: 'url', valueExpression: quote }],
  })
  const decision = await validate([policy])
  const about = { cluster: 'prod', request: sampleRequest(), time: 0, ms: 0, deployment: '' }
  const logged = [
    toDecisionRecord({ name: 'prod' }, 'validate', { policySet: '', decision }, nodeHash),
    ...policyEvents({ ...about, phase: 'validate', decision }),
  ]
  const message = expect.stringContaining('https://(hidden)@hooks.example.com/a?token=(hidden)')
  expect(logged).toMatchObject([{ message, policies: [{ message }] }, { message }])
  expect(JSON.stringify(logged)).not.toContain('hunter2')
  expect(decision.status?.message).toContain('ci:hunter2@')
})
