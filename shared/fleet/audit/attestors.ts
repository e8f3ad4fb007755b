import { type CompiledPolicy, policyKey } from '../../policy/types.ts'
import type { Evidence } from './judge.ts'
import type { AttestorUse } from './report.ts'

/** Counts which attestors verify which running digests, over all clusters. */
export class AttestorTally {
  /** Attestors by policy, digest and attestation; the empty name stands for the signature. */
  readonly #verified = new Map<string, Map<string, Map<string, Set<string>>>>()

  add({ policy, digest, attestation = '', attestor }: Evidence): void {
    const digests = getOrAdd(
      this.#verified,
      policy,
      () => new Map<string, Map<string, Set<string>>>(),
    )
    const kinds = getOrAdd(digests, digest, () => new Map<string, Set<string>>())
    getOrAdd(kinds, attestation, () => new Set<string>()).add(attestor)
  }

  /** An image depends on an attestor alone if no other verifies its signature, or an attestation. */
  count(policy: CompiledPolicy): AttestorUse[] {
    const key = policyKey(policy)
    const images = [...(this.#verified.get(key)?.values() ?? [])].map((each) => [...each.values()])
    return policy.attestors.map(({ name }) => ({
      policy: key,
      attestor: name,
      images: images.filter((sets) => sets.some((set) => set.has(name))).length,
      alone: images.filter((sets) => sets.some((set) => set.has(name) && set.size === 1)).length,
    }))
  }
}

function getOrAdd<T>(map: Map<string, T>, key: string, create: () => T): T {
  const value = map.get(key) ?? create()
  map.set(key, value)
  return value
}
