import type { PodFinding } from '../report.ts'
import type { Replacement } from '../restart.ts'

/**
 * Evaluates a Pod that may not record who has written its digests. If a policy fails it in only one
 * of the two spellings, nobody can tell whether it passes.
 */
export async function evaluateAssumed<
  Verdict extends { passed: readonly string[]; findings: readonly PodFinding[] },
>(
  replacement: Replacement,
  evaluate: (replacement: Replacement) => Promise<Verdict>,
): Promise<Verdict> {
  const { followedTags, addedDigests = [], assumedDigests = [] } = replacement
  const verdict = await evaluate(replacement)
  if (assumedDigests.length === 0) return verdict
  const isKnown = (image: string) => !assumedDigests.includes(image)
  const asWritten = await evaluate({
    ...replacement,
    followedTags: followedTags.filter(isKnown),
    addedDigests: addedDigests.filter(isKnown),
  })
  const remark = `the verdict depends on who has written the digest of ${assumedDigests.join(', ')}, which the Pod does not record: replace the Pod`
  const isOnlyOwn = ({ type, policy }: PodFinding, other: Verdict) =>
    type === 'fail' &&
    !other.findings.some((each) => each.type !== 'skip' && each.policy === policy)
  const toUnknown = (each: PodFinding): PodFinding => ({
    ...each,
    type: 'unknown',
    message: `${each.message}; ${remark}`,
  })
  const open = asWritten.findings.filter((each) => isOnlyOwn(each, verdict)).map(toUnknown)
  const own = verdict.findings.map((each) => (isOnlyOwn(each, asWritten) ? toUnknown(each) : each))
  const passed = verdict.passed.filter((key) => open.every(({ policy }) => policy !== key))
  return { ...verdict, passed, findings: [...own, ...open] }
}
