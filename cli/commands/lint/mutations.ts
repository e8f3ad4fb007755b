import type { Diagnostic } from '#shared/errors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { findUnverifiedRewrites } from '#shared/tools/fleet/rewrites.ts'
import { findPinBreakingMutations } from './pinned.ts'

export interface MutationNote extends Diagnostic {
  /** True if this mistake makes admission deny Pods that should pass. */
  isDenied: boolean
}

/** Finds the mistakes in MutatingPolicies that compile, and otherwise show only at admission. */
export async function findMutationNotes(all: readonly CompiledPolicy[]): Promise<MutationNote[]> {
  const broken = (await findPinBreakingMutations(all)).map((each) => ({ ...each, isDenied: false }))
  const found = [...broken, ...(await findUnverifiedRewrites(all, Date.now()))]
  return found.map(({ policy, message, isDenied }) => ({
    path: `${policy.source}:1`,
    field: 'spec.mutations',
    message,
    isDenied,
  }))
}
