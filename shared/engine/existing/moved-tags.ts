import { AdmissionError } from '../../errors.ts'
import { pinnedDigest } from '../../image/pin.ts'
import { withTimeout } from '../../timeout.ts'
import type { EngineRun } from '../instance.ts'
import type { KeptDigest } from './unchanged.ts'

/**
 * How long an update waits to learn whether its tags have moved, milliseconds: enough for a login
 * and two calls. The answer only makes a warning, so it never gets over a quarter of the deadline.
 */
const TAG_CHECK_TIMEOUT_MS = 1000

/**
 * Warns of each digest that was written back although its tag has moved, or although the registry
 * no longer has it. Never throws: a registry that does not answer in time gives no warning.
 */
export async function warnOfMovedTags(
  kept: readonly KeptDigest[],
  { call, resolver }: EngineRun,
): Promise<string[]> {
  const distinct = new Map(kept.map((each) => [each.stored, each]))
  const warnings = new Map<string, string>()
  const check = async ({ image, stored, policy }: KeptDigest, signal: AbortSignal) => {
    const lookUp = (reference: string) => resolver.resolveOnce(reference, policy, signal)
    const current = await lookUp(image).catch(ignoreNotFound)
    if (current === pinnedDigest(stored)) return
    const remedy = current ? `to update, append @${current} to the image` : 'set another image'
    if (current)
      warnings.set(stored, `tag ${image} has moved, but the old digest is kept; ${remedy}`)
    if (await lookUp(stored).catch(ignoreNotFound)) return
    const gone = `the digest kept for ${image} is no longer in the registry, so new Pods cannot start`
    warnings.set(stored, `${gone}; ${remedy}`)
  }
  const timeoutMs = Math.min(TAG_CHECK_TIMEOUT_MS, (call.timeMs ?? Number.POSITIVE_INFINITY) / 4)
  await withTimeout(call.signal, timeoutMs, 'checking tags', (signal) =>
    Promise.allSettled([...distinct.values()].map((each) => check(each, signal))),
  ).catch(() => undefined)
  return [...distinct.keys()].flatMap((stored) => warnings.get(stored) ?? [])
}

function ignoreNotFound(thrown: unknown): undefined {
  if (thrown instanceof AdmissionError && thrown.code === 'REGISTRY_NOT_FOUND') return undefined
  throw thrown
}
