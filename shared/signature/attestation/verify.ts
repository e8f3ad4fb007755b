import { Cache } from '../../cache.ts'
import { AdmissionError, toAdmissionError } from '../../errors.ts'
import type { ImageReference } from '../../image/types.ts'
import { FACT_TTL_MS, MAX_CACHE_ENTRIES, REJECTION_TTL_MS } from '../../limits/cache.ts'
import { MAX_CACHED_CANDIDATES, MAX_CACHED_PAYLOAD_BYTES } from '../../limits/signature.ts'
import { toRepository } from '../../registry/resolve.ts'
import type { LocatedImage, RegistrySession, Repository } from '../../registry/types.ts'
import { createSignatureCheck, type KeySources } from '../check.ts'
import { getStore, type ImageSubject, toSubject } from '../content.ts'
import { attestationTag } from '../layouts/cosign.ts'
import type { Finders } from '../layouts/discover.ts'
import { examineLayout } from '../layouts/examine.ts'
import type { LabelCache } from '../layouts/label-cache.ts'
import { sourceSession, withSource } from '../layouts/source.ts'
import type { RevocationLoader } from '../revocation/load.ts'
import { searchWithSecondLook } from '../second-look.ts'
import type {
  AttestationQuery,
  AttestationVerification,
  AttestedBlob,
  Attestor,
  VerificationContext,
  Verifier,
} from '../types.ts'
import { willRecur } from '../untrusted.ts'

/** The attestation methods of `Verifier`. */
export type AttestationVerifier = Pick<
  Verifier,
  'verifyAttestation' | 'recallAttestation' | 'readPayload'
>

/** Sources of keys, trust and revocation status. */
type Sources = Omit<KeySources, 'signal'> & {
  revocation: RevocationLoader | undefined
  finders: Finders
  labelCache: Pick<LabelCache, 'open'>
  thorough: boolean
}

/** Kyverno's message for the unsupported pair of attestor and attestation kind. */
export const NOTARY_NEEDS_REFERRER =
  'notary verifier only supports oci 1.1 referrers as attestations'

/**
 * Verifies attestations and caches the verdicts with their payloads. The code that finds
 * attestations is loaded on first use.
 */
export function attestationVerifier(sources: Sources): AttestationVerifier {
  const { now } = sources
  const verdicts = new AttestationCache()
  return {
    recallAttestation(reference, attestation, attestor, cluster) {
      const { digest } = reference
      if (digest === undefined) return undefined
      const id = cacheKey(toRepository(reference), digest, attestation, attestor, cluster)
      return verdicts.get(id, now(), attestation.isRechecked)
    },
    async verifyAttestation(image, attestation, attestor, context) {
      const { repository, descriptor } = image
      const id = cacheKey(repository, descriptor.digest, attestation, attestor, context.cluster)
      const cached = () => verdicts.get(id, now(), attestation.isRechecked)
      const run = (registry: RegistrySession) =>
        examine(image, attestation, attestor, { ...context, registry }, sources).catch(inconclusive)
      const verify = async () => {
        const places = 'intoto' in attestation ? { listTags } : { isNested: true }
        const verification = await searchWithSecondLook(
          { image, attestor, run, ...places },
          context,
        )
        cacheVerdict(verdicts, id, verification, now(), context.clusterName)
        return verification
      }
      return (
        cached() ??
        (context.registry.afterOthers?.(id, verify, cached) ?? verify()).catch(inconclusive)
      )
    },
    async readPayload(reference, attestation, attestor, blob, registry) {
      if ('referrer' in attestation) await assertOnePayload(reference, blob, registry)
      const { extractPayload } = await import('./statement.ts')
      const about = { repository: toRepository(reference), digest: reference.digest ?? '' }
      const store = getStore(withSource(about, attestor))
      const descriptor = { ...blob, mediaType: '' }
      const session = sourceSession(registry, attestor)
      return extractPayload(await session.attestation(store, descriptor), attestation)
    },
  }
}

function listTags({ digest, tagPrefix }: ImageSubject): string[] {
  return [attestationTag(digest, tagPrefix)]
}

function cacheKey(
  { host, repository }: Repository,
  digest: string,
  attestation: AttestationQuery,
  attestor: Attestor,
  cluster: string,
): string {
  const expected = 'intoto' in attestation ? ['i', attestation.intoto] : ['r', attestation.referrer]
  if (attestation.needsHistory) expected.push('history')
  return JSON.stringify([cluster, attestor.hash, host, repository, digest, ...expected])
}

/**
 * Caches a success for long and a rejection briefly, since an attestation may be pushed next. A
 * search that an error cut short is cached only if the error will recur, such as an exceeded limit,
 * which is also the slowest search to repeat.
 */
function cacheVerdict(
  verdicts: AttestationCache,
  id: string,
  verification: AttestationVerification,
  now: number,
  cluster: string | undefined,
): void {
  const { status } = verification
  const unread = status === 'verified' ? verification.unread : undefined
  const error = status === 'inconclusive' ? verification.error : unread
  if (error !== undefined && !willRecur(error)) return
  const ttl = status === 'verified' ? FACT_TTL_MS : REJECTION_TTL_MS
  const candidates = verification.candidates.slice(0, MAX_CACHED_CANDIDATES)
  verdicts.set(id, { ...verification, candidates }, now + ttl, cluster)
}

async function examine(
  image: LocatedImage,
  attestation: AttestationQuery,
  attestor: Attestor,
  context: VerificationContext,
  sources: Sources,
): Promise<AttestationVerification> {
  const { registry, signal } = context
  const labels = sources.labelCache.open(context, attestor)
  const subject = withSource(toSubject(image), attestor)
  const { thorough, revocation } = sources
  const { needsHistory } = attestation
  if (attestor.kind === 'notary') {
    if ('intoto' in attestation)
      throw new AdmissionError('POLICY_UNSUPPORTED', NOTARY_NEEDS_REFERRER)
    const [{ examineReferrers }, { notaryLayout }] = await Promise.all([
      import('./referrer.ts'),
      import('../notary/image.ts'),
    ])
    const common = { registry, labels, now: sources.now(), revocation }
    return examineReferrers(subject, attestation.referrer, {
      registry,
      labels,
      tool: 'notary',
      examine: async (artifact, about) => [
        await examineLayout(
          notaryLayout(attestor, { ...common, artifact, subject: about }),
          thorough,
        ),
      ],
      thorough,
      needsHistory,
    })
  }
  const source = sourceSession(registry, attestor)
  const check = createSignatureCheck(attestor, { ...sources, signal })
  const search = { finder: sources.finders.of(source, labels), check, thorough, needsHistory }
  if ('referrer' in attestation) {
    const { examineCosignReferrers } = await import('./cosign-referrer.ts')
    return examineCosignReferrers(image, subject, attestation.referrer, {
      ...search,
      registry,
      source,
      labels,
    })
  }
  const { examineStatements } = await import('./statement.ts')
  const maxBytes = source.maxAttestationBytes
  return examineStatements(subject, attestation.intoto, { ...search, maxBytes })
}

/** Throws if the blob is the image's index, which means that each platform has its own payload. */
async function assertOnePayload(
  reference: ImageReference,
  blob: AttestedBlob,
  registry: RegistrySession,
): Promise<void> {
  const digest = reference.digest ?? (await registry.resolve(reference)).descriptor.digest
  if (blob.digest !== digest) return
  const message = `${reference.text} is an index, and each of its platforms has an attestation of its own: name the digest of one platform's image, or do not read the payload`
  throw new AdmissionError('POLICY_UNSUPPORTED', message)
}

/** The contract is "never throws", so even an error of our own becomes a verdict. */
function inconclusive(thrown: unknown): AttestationVerification {
  const error = toAdmissionError(thrown, 'verifying attestations')
  return { status: 'inconclusive', error, candidates: [] }
}

/** An instance's cached attestation verdicts. Past `maxBytes` of payloads the oldest are evicted. */
export class AttestationCache {
  readonly #verdicts = new Cache<AttestationVerification>()
  /** Bytes of the payloads by key, oldest first. */
  readonly #sizes = new Map<string, number>()
  readonly #maxBytes: number
  #bytes = 0

  constructor(maxBytes: number = MAX_CACHED_PAYLOAD_BYTES) {
    this.#maxBytes = maxBytes
  }

  get(key: string, now: number, isRechecked = false): AttestationVerification | undefined {
    const verdict = this.#verdicts.get(key, now)
    // An older success stays in the cache, for the requests that pass with it.
    return isRechecked && verdict?.status === 'verified'
      ? this.#verdicts.get(key, now, FACT_TTL_MS - REJECTION_TTL_MS)
      : verdict
  }

  /**
   * Caches a verdict until `expiresAt` (epoch milliseconds). Of a payload that exceeds a quarter of
   * the capacity only the digest is kept, by which a policy that reads it fetches it again.
   */
  set(key: string, verdict: AttestationVerification, expiresAt: number, cluster?: string): void {
    this.#forget(key)
    const size = verdict.status === 'verified' ? (verdict.payload.bytes?.length ?? 0) : 0
    if (verdict.status === 'verified' && size > this.#maxBytes / 4) {
      this.#verdicts.set(
        key,
        { ...verdict, payload: { blob: verdict.payload.blob } },
        expiresAt,
        cluster,
      )
      return
    }
    this.#verdicts.set(key, verdict, expiresAt, cluster)
    if (size === 0) return
    this.#sizes.set(key, size)
    this.#bytes += size
    for (const oldest of this.#sizes.keys()) {
      // An expired verdict leaves its entry in `#sizes`, so the number of those is bounded too.
      if (this.#bytes <= this.#maxBytes && this.#sizes.size <= MAX_CACHE_ENTRIES) break
      this.#forget(oldest)
    }
  }

  #forget(key: string): void {
    this.#verdicts.delete(key)
    this.#bytes -= this.#sizes.get(key) ?? 0
    this.#sizes.delete(key)
  }
}
