import type { CompiledPolicy } from '../policy/types.ts'
import type { EngineCall } from './types.ts'

// The webhook of a default-deny policy on trial fails open, so it cannot be the webhook of the
// signers' policies that deny. Its call evaluates them all the same, and reports nothing of them.

/**
 * Adds the call's signers to the policies that it selects. A call that names no policy, or comes
 * from a stale webhook, selects and reports every policy anyway.
 */
export function addSigners(call: EngineCall): EngineCall {
  const { policies, signers, stale } = call
  if (signers === undefined) return call
  if (stale !== undefined || policies.length === 0) return { ...call, signers: undefined }
  const evidenceOnly = signers.filter((name) => !policies.includes(name))
  return { ...call, policies: [...policies, ...evidenceOnly], evidenceOnly }
}

/** False for a policy that `addSigners` has added to the call. */
export function isReported({ name }: CompiledPolicy, { evidenceOnly }: EngineCall): boolean {
  return evidenceOnly?.includes(name) !== true
}
