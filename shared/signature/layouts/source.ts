import { parseReference } from '../../image/reference.ts'
import type { ImageReference } from '../../image/types.ts'
import { toRepository } from '../../registry/resolve.ts'
import type { LocatedImage, RegistrySession } from '../../registry/types.ts'
import type { ImageSubject } from '../content.ts'
import type { Attestor } from '../types.ts'

/** The subject with the attestor's `cosign.source` applied: signature repository and tag prefix. */
export function withSource(
  about: Pick<ImageSubject, 'repository' | 'digest'>,
  attestor: Attestor,
): ImageSubject {
  if (attestor.kind === 'notary' || attestor.source === undefined) return about
  const { repository, tagPrefix } = attestor.source
  return {
    ...about,
    ...(repository === undefined ? {} : { store: toRepository(parseReference(repository)) }),
    ...(tagPrefix === undefined ? {} : { tagPrefix }),
  }
}

/** See `Verifier.locate`. */
export function locate(reference: ImageReference, attestor: Attestor): LocatedImage | undefined {
  const { digest } = reference
  if (digest === undefined) return undefined
  const repository = toRepository(reference)
  const { store = repository } = withSource({ repository, digest }, attestor)
  const isOwn = store.host === repository.host && store.repository === repository.repository
  return isOwn ? undefined : { reference, repository, descriptor: { digest } }
}

/** The session for reading the attestor's signatures, using `source.PullSecrets` if set. */
export function sourceSession(registry: RegistrySession, attestor: Attestor): RegistrySession {
  const secrets = attestor.kind === 'notary' ? undefined : attestor.source?.pullSecrets
  return secrets === undefined ? registry : registry.withCredentials({ secrets, providers: [] })
}
