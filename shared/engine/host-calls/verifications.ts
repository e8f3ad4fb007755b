import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { replaceDigest } from '../../image/pin.ts'
import { parseReference } from '../../image/reference.ts'
import type { JsonValue } from '../../json.ts'
import { lazy } from '../../lazy.ts'
import { markIfCounted } from '../../policy/prepare.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { startResolving } from '../../registry/resolve.ts'
import type {
  Attestation,
  AttestationVerification,
  Attestor,
  Verification,
  Verifier,
} from '../../signature/types.ts'
import { toIndexKey } from './call-parts.ts'
import type { Settled, VerificationQuery } from './settled.ts'
import type { Question, RegistryAccess, ResolverOptions } from './types.ts'

export const loadAttestors = lazy(() => import('./resolve-attestor.ts'))
const loadPlatforms = lazy(() => import('./platforms.ts'))
const loadPayloads = lazy(() => import('./fetch-payload.ts'))

/** `recent` is `anywhere`, without the attestations that have been cached for more than seconds. */
export type VerdictSource = 'cache' | 'anywhere' | 'recent'
type Verdict = Verification | AttestationVerification

interface Wanted {
  policy: CompiledPolicy
  image: string
  attestor: Attestor
  attestation: Attestation | undefined
}

/** Verifies the signatures and attestations of one request, and reads their payloads. */
export class Verifications {
  /** The verdicts that came from the cache. */
  readonly cached = new Set<unknown>()
  cacheHits = 0
  readonly #options: ResolverOptions
  readonly #access: RegistryAccess
  readonly #startedAt: number
  readonly #found = new Map<string, Verdict | Promise<Verdict>>()

  constructor(options: ResolverOptions, access: RegistryAccess) {
    this.#options = options
    this.#access = access
    this.#startedAt = options.now()
  }

  /**
   * Identical verifications within one scope run once, whichever policy asks. From `cache`, the
   * result is undefined if a registry would have to be asked.
   */
  async verify(
    query: VerificationQuery,
    from: VerdictSource,
  ): Promise<Exclude<Settled, { status: 'sealed' | 'uncovered' }> | undefined> {
    const { policy, platform } = query
    const image = replaceDigest(query.image, platform?.digest)
    let attestor: Attestor
    try {
      attestor = await this.#loadAttestor(query)
    } catch (thrown) {
      return { status: 'unusable', error: toAdmissionError(thrown, 'reading an attestor') }
    }
    try {
      let attestation = requireAttestation(query)
      const { verifier } = await this.#access.live()
      if (attestation && (verifier.hasMirrors || verifier.copies))
        attestation = markIfCounted(policy, attestation)
      if (attestation && from === 'recent') attestation = { ...attestation, isRechecked: true }
      const requested = attestation && { ...attestation, name: '' }
      const id = JSON.stringify([policy.credentials, image, attestor.hash, requested])
      const wanted = { policy, image, attestor, attestation }
      const known = this.#found.get(id) ?? this.#recall(verifier, wanted)
      if (known === undefined && from === 'cache') return undefined
      const found = known ?? this.#verifyOnce(verifier, wanted)
      this.#found.set(id, found)
      const verdict = await found
      if (platform === undefined || verdict.status !== 'rejected') return verdict
      const named = (await loadPlatforms()).nameVerdict(verdict, platform.name)
      if (this.cached.has(verdict)) this.cached.add(named)
      return named
    } catch (thrown) {
      // Includes an image that is hidden from us: the cluster may pull it with another login.
      const error = toAdmissionError(thrown, `verifying ${image}`)
      return { status: 'inconclusive', error, candidates: [] }
    }
  }

  #recall(
    verifier: Verifier,
    { policy, image, attestor, attestation }: Wanted,
  ): Verdict | undefined {
    const cluster = this.#access.getScope(policy)
    const reference = parseReference(image)
    const known =
      attestation === undefined
        ? verifier.recall(reference, attestor, cluster)
        : verifier.recallAttestation(reference, attestation, attestor, cluster)
    if (known !== undefined) {
      if (!attestation?.isRechecked) this.cacheHits++
      this.cached.add(known)
    }
    return known
  }

  async #verifyOnce(
    verifier: Verifier,
    { policy, image, attestor, attestation }: Wanted,
  ): Promise<Verdict> {
    const { signal } = this.#options
    const cluster = this.#access.getScope(policy)
    const reference = parseReference(image)
    const registry = await this.#access.open(policy)
    const located =
      verifier.locate(reference, attestor) ?? (await startResolving(registry, reference))
    const context = { cluster, clusterName: this.#options.cluster, registry, signal }
    const verifying =
      attestation === undefined
        ? verifier.verifyImage(located, attestor, context)
        : verifier.verifyAttestation(located, attestation, attestor, context)
    const { descriptor } = (await located.resolving) ?? located
    const verdict = await verifying
    if (verdict.status === 'rejected' && 'mediaType' in descriptor) {
      const { isIndexType } = await import('../../registry/manifest.ts')
      if (isIndexType(descriptor.mediaType))
        this.#options.indexes.rejected.set(
          toIndexKey(cluster, image),
          true,
          Number.POSITIVE_INFINITY,
        )
    }
    return verdict
  }

  async listPlatforms(
    question: Question & { kind: 'platforms' },
  ): Promise<JsonValue | AdmissionError> {
    try {
      return await (await loadPlatforms()).listPlatforms(question, this.#access, this.#options)
    } catch (thrown) {
      return toAdmissionError(thrown, `reading the platforms of ${question.image}`)
    }
  }

  async verifiesOnPlatforms(query: VerificationQuery): Promise<boolean> {
    const { indexes, signal, now, timeMs = Number.POSITIVE_INFINITY } = this.#options
    if (!indexes.rejected.get(toIndexKey(this.#access.getScope(query.policy), query.image), 0))
      return false
    try {
      const { probePlatforms } = await loadPlatforms()
      const wanted = {
        attestor: await this.#loadAttestor(query),
        attestation: requireAttestation(query),
      }
      const leftMs = this.#startedAt + timeMs - now()
      return await probePlatforms({ ...query, ...wanted, signal, leftMs }, this.#access)
    } catch {
      // Only a remark in the denial depends on the answer.
      return false
    }
  }

  async readPayload(question: Question & { kind: 'payload' }): Promise<JsonValue | AdmissionError> {
    const { policy } = question
    try {
      const { fetchPayload } = await loadPayloads()
      return await fetchPayload(question, {
        attestor: await this.#loadAttestor(question),
        attestation: requireAttestation(question),
        live: await this.#access.live(),
        scope: this.#access.getScope(policy),
        memory: this.#options.memory,
        open: () => this.#access.open(policy),
        onCacheHit: () => this.cacheHits++,
      })
    } catch (thrown) {
      const cause = toAdmissionError(thrown, 'reading a payload')
      return new AdmissionError(cause.code, `failed to get payload: ${cause.message}`, { cause })
    }
  }

  async #loadAttestor({ policy, attestor: name, inputs }: VerificationQuery): Promise<Attestor> {
    const known = policy.attestors.find((attestor) => attestor.name === name)
    if (known === undefined) throw new TypeError(`policy ${policy.name} has no attestor ${name}`)
    if (known.kind !== 'unresolved') return adaptToPolicy(known, policy)
    if (inputs === undefined) throw new TypeError(`attestor ${name} without its texts`)
    const { resolved } = await loadAttestors()
    return adaptToPolicy(await resolved(policy, known, inputs, this.#options.resolved), policy)
  }
}

/** Revoking a signature must not take its image off a block list. The hash keeps such verdicts apart. */
function adaptToPolicy(attestor: Attestor, policy: CompiledPolicy): Attestor {
  if (attestor.kind !== 'notary' || policy.moreNeverHurts) return attestor
  return { ...attestor, isAbsenceTrusted: true, hash: `${attestor.hash}!` }
}

/** The attestation that a question names, if it names one. */
function requireAttestation({
  policy,
  attestation: name,
}: VerificationQuery): Attestation | undefined {
  const attestation = policy.attestations.find((each) => each.name === name)
  if (name === attestation?.name) return attestation
  throw new TypeError(`policy ${policy.name} has no attestation ${name}`)
}
