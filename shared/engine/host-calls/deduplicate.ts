import { Cache } from '../../cache.ts'
import { MAX_REMEMBERED_BYTES } from '../../limits/scan.ts'
import { toRepository } from '../../registry/resolve.ts'
import type { CredentialNames, RegistrySession } from '../../registry/types.ts'
import type { Verifier } from '../../signature/types.ts'
import type { Live } from './types.ts'

/** The most responses of one kind that a run caches: more images than a large fleet runs. */
const MAX_REMEMBERED_ANSWERS = 20_000

type Answer<F extends (...args: never[]) => unknown> = Awaited<ReturnType<F>>

/**
 * Wraps clients so that each call is made once, failures included, and all objects of a scan or
 * an audit see the same registry. The engine itself caches no failures, and tags only for a rollout.
 */
export function deduplicateCalls({ registry, verifier }: Live): Live {
  const descriptors = memo<Answer<RegistrySession['resolve']>['descriptor']>()
  const manifests = memo<Answer<RegistrySession['manifest']>>((found) => found?.bytes.length ?? 0)
  const blobs = memo<Answer<RegistrySession['blob']>>(({ length }) => length)
  const referrers = memo<Answer<RegistrySession['referrers']>>()
  const tags = memo<Answer<RegistrySession['tags']>>((found) => found.join().length)
  const signatures = memo<Answer<Verifier['verifyImage']>>()
  const attestations = memo<Answer<Verifier['verifyAttestation']>>((found) =>
    found.status === 'verified' ? (found.payload.bytes?.length ?? 0) : 0,
  )

  const shared = (session: RegistrySession, credentials?: CredentialNames): RegistrySession => ({
    async resolve(reference, purpose) {
      const repository = toRepository(reference)
      // A mirror's digest for a tag must not reach a caller that leaves the tag as it is.
      const mayMirror = purpose === 'write' && session.searchSources !== undefined
      const descriptor = await descriptors(
        [
          credentials,
          repository,
          reference.digest ?? reference.tag,
          ...(mayMirror ? [purpose] : []),
        ],
        async () => (await session.resolve(reference, mayMirror ? purpose : undefined)).descriptor,
      )
      // The next call will be for the pinned image.
      void descriptors([credentials, repository, descriptor.digest], async () => descriptor)
      return { reference, repository, descriptor }
    },
    manifest: (...call) => manifests([credentials, call], () => session.manifest(...call)),
    blob: (repository, blob, maxBytes) =>
      blobs([credentials, repository, blob.digest, blob.size, maxBytes], () =>
        session.blob(repository, blob, maxBytes),
      ),
    attestation: (repository, blob) =>
      blobs([credentials, repository, blob.digest, blob.size], () =>
        session.attestation(repository, blob),
      ),
    whenLoggedIn: (repository) => session.whenLoggedIn?.(repository),
    blobStart: (...call) => session.blobStart(...call),
    maxAttestationBytes: session.maxAttestationBytes,
    referrers: (...call) => referrers([credentials, call], () => session.referrers(...call)),
    tags: (repository) => tags([credentials, repository], () => session.tags(repository)),
    withCredentials: (names) => shared(session.withCredentials(names), names),
    ...(session.searchSources && { searchSources: session.searchSources.bind(session) }),
    context: session.context,
    get calls() {
      return session.calls
    },
  })

  return {
    registry: { session: (...call) => shared(registry.session(...call)) },
    verifier: {
      ...verifier,
      verifyImage: (image, attestor, context) =>
        signatures(
          [context.cluster, image.repository, image.descriptor.digest, attestor.hash],
          () => verifier.verifyImage(image, attestor, context),
        ),
      // A recheck gets the first answer too.
      verifyAttestation: (image, { isRechecked: _, ...attestation }, attestor, context) =>
        attestations(
          [context.cluster, image.repository, image.descriptor.digest, attestor.hash, attestation],
          () => verifier.verifyAttestation(image, attestation, attestor, context),
        ),
    },
  }
}

/** A large response is shared only while it is in flight. */
function memo<T>(bytesOf: (answer: T) => number = () => 0) {
  const known = new Cache<Promise<T>>(MAX_REMEMBERED_ANSWERS)
  return (question: readonly unknown[], ask: () => Promise<T>): Promise<T> => {
    const key = JSON.stringify(question)
    const answer =
      known.get(key, 0) ??
      ask().then((found) => {
        if (bytesOf(found) > MAX_REMEMBERED_BYTES) known.delete(key)
        return found
      })
    known.set(key, answer, Number.POSITIVE_INFINITY)
    return answer
  }
}
