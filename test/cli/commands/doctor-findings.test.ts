import { expect, test } from 'vitest'
import { diagnoseFindings } from '#cli/commands/doctor/findings.ts'

const UNVERIFIED =
  'Policy p error: failed to evaluate policy: could not verify image a, attestor k:'

test.each([
  ['fail', 'a key that KMS lacks', `${UNVERIFIED} GetPublicKey: no such key or alias`],
  ['fail', 'a key service that is down', 'Policy p error: the key service is unavailable: …'],
  ['fail', 'a seal that validate cannot open', 'Policy p failed: policy not evaluated'],
  ['fail', 'an error after a rejection', `Policy o failed: unsigned; ${UNVERIFIED} answered 503`],
  ['fail', 'a denial by no policy', 'annotations not present on object, image verification failed'],
  ['warn', 'a field that the test Pod lacks', 'Policy p error: …: no such key: labels'],
  ['warn', 'a policy that failed open', 'Policy p not applied: match condition a: …'],
])('doctor says %s of %s', (status, _, text) => {
  for (const isImageNamed of [true, false]) {
    expect(diagnoseFindings('validate', 'denied', [text], { isImageNamed }).status).toBe(status)
  }
})
