import type { CompiledException, CompiledPolicy } from './types.ts'

/** The distinct digests that these texts spell out. */
export function listDigests(texts: readonly string[]): string[] {
  return [...new Set(texts.flatMap((text) => text.match(/sha256:[0-9a-f]{64}/g) ?? []))]
}

export function listConditionDigests({ matchConditions }: CompiledException): string[] {
  return listDigests(matchConditions.map(({ expression }) => expression.source))
}

const known = new WeakMap<CompiledPolicy, boolean>()

/** True if one of the policy's exceptions spells out a digest. */
export function hasNamedDigests(policy: CompiledPolicy): boolean {
  const answer =
    known.get(policy) ??
    policy.exceptions.some(
      (each) => listDigests(each.images ?? []).length + listConditionDigests(each).length > 0,
    )
  known.set(policy, answer)
  return answer
}

/** True if a digest that admission adds may begin or end one of the policy's exceptions. */
export function hasDigestExceptions(policy: CompiledPolicy): boolean {
  return (
    hasNamedDigests(policy) || policy.exceptions.some(({ images }) => images?.join().includes('@'))
  )
}

/** False if an image policy certainly adds no digest. `planPins` decides for each tag. */
export function mayPin(policy: CompiledPolicy): boolean {
  return policy.mutateDigest || hasNamedDigests(policy)
}
