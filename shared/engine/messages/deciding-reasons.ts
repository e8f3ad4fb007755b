import type { Finding, Reason } from '../finding.ts'
import {
  type Evaluated,
  type Evidence,
  keyOf,
  MAX_REEVALUATED_IMAGES,
  reevaluate,
} from './reevaluate.ts'

/**
 * Selects the reasons that contributed to a failure. For example, during a key rotation every good
 * image lacks the signature of one key, which is not why the policy failed.
 */
export function listDecidingReasons(finding: Finding, evaluated: Evaluated): readonly Reason[] {
  const { image: named, reasons } = finding
  if (named !== undefined) return reasons.filter(({ image }) => image === named)
  const byImage = new Map<string, Reason[]>()
  for (const each of reasons) byImage.set(each.image, [...(byImage.get(each.image) ?? []), each])
  const verified = new Set(
    (finding.learned ?? [])
      .filter(({ settled }) => settled.status === 'verified' || settled.status === 'sealed')
      .map(({ query }) => keyOf(query)),
  )
  const isMissing = (reason: Reason) => !verified.has(keyOf(reason))
  if (byImage.size === 1 && reasons.every(isMissing)) return reasons
  let doesAnyFail = false
  const deciding = [...byImage].flatMap(([image, own], index) => {
    if (index >= MAX_REEVALUATED_IMAGES) return own.filter(isMissing)
    const resultIf = (isVerified: (evidence: Evidence) => boolean) => {
      const assume = (each: Evidence) => (isVerified(each) ? 'all' : undefined)
      const result = reevaluate(finding, [image], assume, evaluated)
      return result.status === 'fail' ? `fail: ${result.message}` : result.status
    }
    if (resultIf((each) => each.image !== image) === 'pass') return []
    doesAnyFail = true
    // A verified image is a cause only if the policy requires more attestors for it.
    const atBest = resultIf(() => true)
    const wanting = [...new Set(own.map(keyOf))].filter(
      (key) => !verified.has(key) || resultIf((each) => keyOf(each) !== key) !== atBest,
    )
    return own.filter((each) => wanting.includes(keyOf(each)))
  })
  // No image fails alone, as when a policy wants just one of them signed.
  return doesAnyFail || deciding.length > 0 ? deciding : reasons.filter(isMissing)
}
