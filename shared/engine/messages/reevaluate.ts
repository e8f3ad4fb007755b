import type { HostAnswer, HostCall } from '../../cel/types.ts'
import { type EvaluationResult, evaluate } from '../../policy/evaluate.ts'
import type { PartialExemption } from '../../policy/exemption.ts'
import { COUNTS } from '../../policy/host-functions.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { evaluateCases } from '../evaluate-cases.ts'
import type { Exemptions } from '../exemptions.ts'
import type { Finding, Reason } from '../finding.ts'
import type { CallCache } from '../host-calls/call-cache.ts'
import type { Pass } from '../host-calls/types.ts'

// Only a policy's CEL knows which signatures it needs. To find out why it failed, it is evaluated
// again with assumed verification results, and with cached answers for everything else. This only
// improves the message, and never changes the verdict.

/**
 * Images for which a failed policy is evaluated again, to tell which of them caused it: more than
 * real Pods have, and few enough that a denial stays cheap.
 */
export const MAX_REEVALUATED_IMAGES = 32

/** The cases of one such evaluation, which is mostly about a single image. */
const MAX_REEVALUATED_CASES = 16

/** The inputs of the evaluation that gave the findings. */
export interface Evaluated {
  view: RequestView
  callCache: CallCache
  exemptions: Exemptions
}

/** An image's signature, or one of its attestations. */
export type Evidence = Pick<Reason, 'image' | 'attestation'>

/**
 * Returns whether to assume that all attestors or none have verified an image or attestation.
 * Undefined means that the real result is used.
 */
export type Assume = (evidence: Evidence, isInconclusive: boolean) => 'all' | 'none' | undefined

/**
 * Evaluates the policy again, with the CEL variable `images` limited to these images. `assume` also
 * applies if the policy reads its images directly from the object.
 */
export function reevaluate(
  { prepared }: Finding,
  images: readonly string[],
  assume: Assume,
  { view, callCache, exemptions }: Evaluated,
): EvaluationResult {
  return evaluateKnown(
    prepared,
    view,
    exemptOthers(images, exemptions.get(prepared)),
    (call, pass) => {
      const answer = callCache.peek(prepared.policy, call, pass)
      const attestors = call.args.at(-1)
      if (!COUNTS.has(call.name) || !Array.isArray(attestors)) return answer
      const assumed = assume(evidenceOf(call), answer.kind === 'error')
      if (assumed === undefined) return answer
      return { kind: 'value', value: assumed === 'all' ? attestors.length : 0 }
    },
  )
}

/** Evaluates the policy with a host that asks nobody, so that an answer may stay pending. */
export function evaluateKnown(
  prepared: PreparedPolicy,
  view: RequestView,
  exemption: PartialExemption,
  answer: (call: HostCall, pass: Pass) => HostAnswer,
): EvaluationResult {
  return evaluateCases(
    prepared.policy,
    (pass, options) => evaluate(prepared, view, (call) => answer(call, pass), exemption, options),
    { maxCases: MAX_REEVALUATED_CASES },
  )
}

/** Exempts every other image, and leaves the values that exceptions allow as they are. */
export function exemptOthers(
  kept: readonly string[],
  exemption: PartialExemption | undefined,
): PartialExemption {
  const only = (images: readonly string[]) => images.filter((each) => kept.includes(each))
  return {
    status: 'partial',
    exceptions: [],
    withValues: [],
    unjudged: new Set(),
    exemptsTag: () => false,
    namesImage: () => false,
    variable: exemption?.variable ?? { allowedImages: [], allowedValues: [] },
    removeExempt: ({ map, all }) => ({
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

export function keyOf({ image, attestation }: Evidence): string {
  return JSON.stringify([image, attestation ?? null])
}
