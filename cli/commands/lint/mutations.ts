import type { Diagnostic } from '#shared/errors.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { findUnverifiedRewrites } from '#shared/tools/fleet/rewrites.ts'
import { findBrokenPins } from './pinned.ts'

/** Finds the mistakes in MutatingPolicies that compile, and otherwise show only at admission. */
export async function findMutationNotes(all: readonly CompiledPolicy[]): Promise<Diagnostic[]> {
  const found = [...(await findBrokenPins(all)), ...(await findUnverifiedRewrites(all, Date.now()))]
  return found.map(({ policy, message }) => ({
    path: `${policy.source}:1`,
    field: 'spec.mutations',
    message,
  }))
}
