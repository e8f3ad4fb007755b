import type { Host } from '../cel/types.ts'
import { CEL_POLICY_COST } from '../limits/cel.ts'
import { activationOf } from '../policy/evaluate.ts'
import { COUNTS } from '../policy/image-library.ts'
import { getImages } from '../policy/images.ts'
import type { ImageLists, PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import type { PlannedExpression } from '../policy/types.ts'
import { type CallCache, createPass } from './host-calls/call-cache.ts'
import { isGood } from './host-calls/call-parts.ts'

/** The signatures and attestations that an image has or is assumed to have, as made by `toKey`. */
type Signatures = readonly string[]

/**
 * True if the policy has verified a signature or an attestation of the image, and requires it: a
 * validation holds with it, and is false without it. A block list looks for signatures too, but
 * has no such validation. Exceptions play no part, and nothing is looked up.
 */
export function hasRequiredSignature(
  prepared: PreparedPolicy,
  image: string,
  view: RequestView,
  callCache: CallCache,
): boolean {
  const { policy } = prepared
  const listVerified = (of: string): Signatures =>
    callCache
      .learned(policy, of)
      .filter(({ settled }) => isGood(settled))
      .map(({ query }) => toKey(query.attestor, query.attestation))
  const verified = listVerified(image)
  const found = verified.length > 0 ? getImages(prepared, view) : undefined
  if (found?.status !== 'ok') return false
  const alone: ImageLists = Object.fromEntries(
    Object.entries(found.map).map(([name, list]) => [name, list.filter((each) => each === image)]),
  )

  /** Evaluates a validation as if the image had only these signatures. Undefined is an error. */
  const holds = (program: PlannedExpression, own: Signatures, images = alone) => {
    let readsPayload = false
    const host: Host = (call) => {
      const [asked, attestation] = call.args
      if (call.name === 'extractPayload') {
        readsPayload = true
        return { kind: 'error', message: 'an assumed attestation has no payload' }
      }
      if (!COUNTS.has(call.name)) return callCache.peek(policy, call, createPass('low'))
      // A policy that reads the object's images by itself still sees the others, which must not fail it.
      const has = asked === image ? own : [...own, ...verified, ...listVerified(String(asked))]
      const of = call.name === 'verifyImageSignatures' ? undefined : String(attestation)
      // An attestor with expressions is a list that starts with its name.
      const names = [call.args.at(-1)].flat().map((each) => String([each].flat()[0]))
      return { kind: 'value', value: names.filter((name) => has.includes(toKey(name, of))).length }
    }
    const budget = { limit: CEL_POLICY_COST, spent: 0 }
    const result = program.evaluate(activationOf(prepared, view, images, undefined), {
      host,
      budget,
    })
    // What an attestation says does not change that the policy requires it.
    return result.kind === 'value' ? result.value === true : readsPayload || undefined
  }

  const wanting = prepared.validations.filter(({ program }) => holds(program, []) === false)
  if (wanting.some(({ program }) => holds(program, verified))) return true
  // A validation that counts the images, or takes one by its position, holds only with all of them.
  const isWantedAmongAll = ({ program }: PreparedPolicy['validations'][number]) =>
    holds(program, [], found.map) === false && holds(program, verified, found.map)
  if (prepared.validations.some(isWantedAmongAll)) return true
  // The image has only a part of what a validation wants, such as one of two signatures. That part
  // is required if the least that is missing would not be enough by itself.
  const lacking = listSignatures(prepared).filter((each) => !verified.includes(each))
  return wanting.some(({ program }) => {
    const passesWith = (more: Signatures) => holds(program, [...verified, ...more])
    if (!passesWith(lacking)) return false
    const least = lacking.reduce((kept, one) => {
      const fewer = kept.filter((each) => each !== one)
      return passesWith(fewer) ? fewer : kept
    }, lacking)
    return holds(program, least) === false
  })
}

function listSignatures({ policy: { attestors, attestations } }: PreparedPolicy): string[] {
  const kinds = [undefined, ...attestations.map(({ name }) => name)]
  return attestors.flatMap(({ name }) => kinds.map((attestation) => toKey(name, attestation)))
}

function toKey(attestor: string, attestation: string | undefined): string {
  return JSON.stringify([attestor, attestation])
}
