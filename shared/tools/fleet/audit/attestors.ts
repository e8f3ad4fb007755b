import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import type { KeyVersion } from '../../../signature/types.ts'
import type { Evidence } from './evidence.ts'
import type { AttestorUse } from './report.ts'

/** The attestors that verify a digest's signature, or one of its attestations. */
type Verifiers = Map<string, KeyVersion | undefined>

/** Counts which attestors and key versions verify which running digests, over all clusters. */
export class AttestorTally {
  /**
   * The nested maps are keyed by policy, digest and attestation name. The image's own signature is
   * stored under the empty name.
   */
  readonly #verified = new Map<string, Map<string, Map<string, Verifiers>>>()

  add({ policy, digest, attestation = '', attestor, keyVersion }: Evidence): void {
    const digests = getOrAdd(
      this.#verified,
      policy,
      () => new Map<string, Map<string, Verifiers>>(),
    )
    const kinds = getOrAdd(digests, digest, () => new Map<string, Verifiers>())
    const verifiers = getOrAdd(kinds, attestation, (): Verifiers => new Map())
    // A digest may be in several repositories, each with its own signatures. The oldest key version
    // is kept, because the image in that repository would fail first when old versions are retired.
    const known = verifiers.get(attestor)
    if (known === undefined || (keyVersion?.rank ?? 0) > known.rank)
      verifiers.set(attestor, keyVersion)
  }

  /**
   * Counts the images of each attestor. An image depends on an attestor alone if no other attestor
   * verifies its signature, or one of its attestations.
   */
  count(policy: CompiledPolicy): AttestorUse[] {
    const key = policyKey(policy)
    const images = [...(this.#verified.get(key)?.values() ?? [])].map((each) => [...each.values()])
    const countImages = (test: (verifiers: Verifiers) => boolean) => ({
      images: images.filter((kinds) => kinds.some(test)).length,
      alone: images.filter((kinds) => kinds.some((each) => test(each) && each.size === 1)).length,
    })
    return policy.attestors.map(({ name }) => {
      const used = images.flat().flatMap((each) => each.get(name) ?? [])
      const newestFirst = used.sort((a, b) => a.rank - b.rank).map((version) => version.name)
      const versions = [...new Set(newestFirst)].map((version) => ({
        version,
        ...countImages((each) => each.get(name)?.name === version),
      }))
      const counts = countImages((each) => each.has(name))
      return { policy: key, attestor: name, ...counts, ...(versions.length > 0 && { versions }) }
    })
  }
}

function getOrAdd<T>(map: Map<string, T>, key: string, create: () => T): T {
  const value = map.get(key) ?? create()
  map.set(key, value)
  return value
}
