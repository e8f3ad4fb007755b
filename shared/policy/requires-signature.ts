import type { Host } from '../cel/types.ts'
import { CEL_POLICY_COST } from '../limits/cel.ts'
import { activationOf } from './evaluate.ts'
import { COUNTS } from './image-library.ts'
import { getImages } from './images.ts'
import type { PreparedPolicy } from './prepare.ts'
import type { RequestView } from './request-view.ts'

/** The host calls that read a registry without counting signatures. */
const READS: ReadonlySet<string> = new Set(['extractPayload', 'getImageData'])

/**
 * True if the policy has a validation that is false while this image is unsigned, but not once one
 * or all of the attestors have signed it. A block list has no such validation. No registry is
 * called, and `lookUp` answers the policy's reads from the cluster.
 */
export function requiresSignature(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
  lookUp: Host,
): boolean {
  const found = getImages(prepared, view)
  if (found.status === 'error') return false
  const alone: typeof found.map = Object.fromEntries(
    Object.entries(found.map).map(([name, list]) => [name, list.filter((each) => each === image)]),
  )
  const attestors = prepared.policy.attestors.map(({ name }) => name)
  return prepared.validations.some(({ program }) => {
    const rejects = (signers: readonly string[], images = alone) => {
      const result = program.evaluate(activationOf(prepared, view, images, undefined), {
        host: assumeSigned(image, signers, lookUp),
        budget: { limit: CEL_POLICY_COST, spent: 0 },
      })
      return result.kind === 'value' && result.value === false
    }
    const signers = [attestors, ...attestors.map((name) => [name])]
    // The second test rules out a validation that passes as long as another image is signed.
    return rejects([]) && rejects([], found.map) && !signers.every((each) => rejects(each))
  })
}

/** A host for which these attestors have signed the image, and all attestors every other image. */
function assumeSigned(image: string, signers: readonly string[], lookUp: Host): Host {
  return (call) => {
    if (READS.has(call.name)) return { kind: 'error', message: 'the registry is not asked' }
    if (!COUNTS.has(call.name)) return lookUp(call)
    // An attestor with expressions is a list that starts with its name.
    const asked = [call.args.at(-1)].flat().map((each) => (Array.isArray(each) ? each[0] : each))
    const signed = asked.filter((name) => call.args[0] !== image || signers.includes(String(name)))
    return { kind: 'value', value: signed.length }
  }
}
