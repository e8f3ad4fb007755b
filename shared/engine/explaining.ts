import type { Finding } from './evaluation.ts'
import type { HandOver } from './hand-over.ts'
import type { PinningFailure } from './pinning.ts'

/** The findings of the mutate phase: where a policy has no digest to go by, the reason is why there is none. */
export function withPinningFailures(
  findings: readonly Finding[],
  failures: readonly PinningFailure[],
): Finding[] {
  return findings.map((finding) => {
    const failure = failures.find(({ policy }) => policy === finding.prepared.policy)
    if (failure === undefined || finding.isUnpinned === undefined) return finding
    return { ...finding, status: 'error', message: failure.message }
  })
}

/**
 * The findings of the validate phase in the words of the mutate phase, where that one knows more: why an image has no digest, or what it found of
 * a policy that only its seal may speak for. What was found is against the request either way.
 */
export function inWordsOf({ told }: HandOver, findings: readonly Finding[]): Finding[] {
  return findings.map((finding) => {
    const record = told.get(finding.prepared.policy.name)
    if (record === undefined || !isForWantOfMutate(finding)) return finding
    const { status, message } = record
    if ((status !== 'fail' && status !== 'error') || message === '') return finding
    return { ...finding, status, message, reasons: [] }
  })
}

function isForWantOfMutate({ status, isUnpinned, isMissing, learned = [] }: Finding): boolean {
  if (status !== 'fail' && status !== 'error') return false
  return (
    Boolean(isUnpinned || isMissing) || learned.some((each) => each.settled.status === 'uncovered')
  )
}
