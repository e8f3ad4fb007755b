import type { CompiledPolicy } from '../policy/types.ts'
import type { AttestorDraft } from '../signature/types.ts'

/**
 * A policy, or the members in which it differs from an earlier one. That is the policy at the
 * position `like`. Stored bundles also have variants without `like` and `name`, which differ from
 * the last policy that is no variant.
 */
export type PackedPolicy = Partial<CompiledPolicy> & { like?: number }

/** Serialized policies. Trusted roots (7 KB each) and shared members are stored once. */
export interface PackedPolicies {
  policies: readonly PackedPolicy[]
  roots: readonly string[]
}

/** Unpacks the policies of a bundle. Throws TypeError for a policy that is like no earlier one. */
export function unpackPolicies({ policies, roots }: PackedPolicies): CompiledPolicy[] {
  let base: number | undefined
  const explicit = policies.map((policy, at) => {
    const isVariant = policy.like === undefined && policy.name === undefined
    const whole = isVariant && base !== undefined ? { ...policy, like: base } : policy
    if (policy.autogen === undefined) base = at
    return whole
  })
  const load = createPolicyLoader((at) => explicit[at], roots)
  return explicit.map((_, at) => load(at))
}

/** Returns the function that unpacks the policy at a position, once. */
export function createPolicyLoader(
  read: (at: number) => PackedPolicy | undefined,
  roots: readonly string[],
): (at: number) => CompiledPolicy {
  const loaded = new Map<number, CompiledPolicy>()
  const load = (at: number): CompiledPolicy => {
    const known = loaded.get(at)
    if (known !== undefined) return known
    const packed = read(at)
    if (packed === undefined || !isEarlier(packed.like ?? -1, at))
      throw new TypeError(`no policy is packed at position ${at}`)
    const { like, ...own } = packed
    // Packing wrote either a whole policy or its difference from a whole one.
    const whole = (like === undefined ? own : { ...load(like), ...own }) as CompiledPolicy
    const hasOwnRoots = like === undefined || own.attestors !== undefined
    const policy = hasOwnRoots ? withRoots(whole, (place) => roots[Number(place)] ?? '') : whole
    loaded.set(at, policy)
    return policy
  }
  return load
}

function isEarlier(position: number, than: number): boolean {
  return Number.isInteger(position) && position < than
}

/** The policy with the trusted root of each attestor replaced. */
export function withRoots(
  policy: CompiledPolicy,
  replace: (root: string) => string,
): CompiledPolicy {
  const attestors = policy.attestors.map((attestor) =>
    attestor.kind === 'unresolved'
      ? { ...attestor, draft: withRoot(attestor.draft, replace) }
      : withRoot(attestor, replace),
  )
  return { ...policy, attestors }
}

function withRoot<A extends AttestorDraft>(attestor: A, replace: (root: string) => string): A {
  if (attestor.kind === 'notary' || attestor.trust?.root === undefined) return attestor
  return { ...attestor, trust: { ...attestor.trust, root: replace(attestor.trust.root) } }
}
