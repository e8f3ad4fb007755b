import type { Host, HostCall } from '../../cel/types.ts'
import { evaluate } from '../../policy/evaluate.ts'
import type { PartialExemption } from '../../policy/exemption.ts'
import { COUNTS } from '../../policy/image-library.ts'
import type { RequestView } from '../../policy/request-view.ts'
import type { Exemptions, Finding, Reason } from '../evaluation.ts'
import { type CallCache, createPass } from '../host-calls/call-cache.ts'

/**
 * Images for which a failed policy is evaluated again, to tell which of them caused it: more than
 * real Pods have, and few enough that a denial stays cheap.
 */
const MAX_RETRIED_IMAGES = 32

/** The inputs of the evaluation that gave the findings. */
export interface Evaluated {
  view: RequestView
  callCache: CallCache
  exemptions: Exemptions
}

/** An image's signature, or one of its attestations. */
type Evidence = Pick<Reason, 'image' | 'attestation'>

/**
 * Keeps only the reasons that have a part in each failure. During a key rotation every good image
 * lacks one key's signature, and that explains nothing. Only the policy knows what is enough, so it
 * is evaluated again for each image alone, from the answers that the call cache has. No status
 * changes.
 */
export function withDecidingReasons(findings: readonly Finding[], evaluated: Evaluated): Finding[] {
  return findings.map((finding) =>
    finding.status === 'pass' || finding.reasons.length === 0
      ? finding
      : { ...finding, reasons: decidingReasons(finding, evaluated) },
  )
}

function decidingReasons(finding: Finding, evaluated: Evaluated): readonly Reason[] {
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
    if (index >= MAX_RETRIED_IMAGES) return own.filter(isMissing)
    const resultIf = retrial(finding, image, evaluated)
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

/**
 * Gives the policy's result if `images` had only this image, and every attestor had verified the
 * evidence that `isAssumed` picks. That also covers policies that read their images from the
 * object.
 */
function retrial({ prepared }: Finding, image: string, { view, callCache, exemptions }: Evaluated) {
  const alone = onlyImage(image, exemptions.get(prepared))
  return (isAssumed: (evidence: Evidence) => boolean): string => {
    const pass = createPass('low')
    const host: Host = (call) => {
      const answer = callCache.peek(prepared.policy, call, pass)
      const attestors = call.args.at(-1)
      const isLifted =
        COUNTS.has(call.name) && Array.isArray(attestors) && isAssumed(evidenceOf(call))
      return isLifted ? { kind: 'value', value: attestors.length } : answer
    }
    const result = evaluate(prepared, view, host, alone)
    return result.status === 'fail' ? `fail: ${result.message}` : result.status
  }
}

/** Exempts every other image, and leaves the values that exceptions allow as they are. */
function onlyImage(image: string, exemption: PartialExemption | undefined): PartialExemption {
  const only = (images: readonly string[]) => images.filter((each) => each === image)
  return {
    status: 'partial',
    exceptions: [],
    withValues: [],
    unjudged: new Set(),
    exemptsTag: () => false,
    namesImage: () => false,
    variable: exemption?.variable ?? { allowedImages: [], allowedValues: [] },
    judge: ({ map, all }) => ({
      status: 'ok',
      map: Object.fromEntries(Object.entries(map).map(([name, images]) => [name, only(images)])),
      all: only(all),
    }),
  }
}

function evidenceOf({ name, args: [image, attestation] }: HostCall): Evidence {
  return {
    image: String(image),
    ...(name === 'verifyAttestationSignatures' && { attestation: String(attestation) }),
  }
}

function keyOf({ image, attestation }: Evidence): string {
  return JSON.stringify([image, attestation ?? null])
}
