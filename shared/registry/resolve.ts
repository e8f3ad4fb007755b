import { apiHost } from '../image/reference.ts'
import type { ImageReference } from '../image/types.ts'
import type { LocatedImage, RegistrySession, Repository } from './types.ts'

/** Where the registry API of an image is. Docker Hub's is at another host than its name. */
export function toRepository(reference: ImageReference): Repository {
  return { host: apiHost(reference), repository: reference.repository }
}

/**
 * Resolves an image. With a digest it returns as soon as the manifest has been asked for, so that
 * the signatures can be asked for beside it. The caller then has to await `resolving`.
 */
export function startResolving(
  session: RegistrySession,
  reference: ImageReference,
): Promise<LocatedImage> {
  const [{ digest }, repository] = [reference, toRepository(reference)]
  const loggedIn = digest && session.whenLoggedIn?.(repository)
  const resolving = session.resolve(reference)
  if (!digest || !loggedIn) return resolving
  const located = { reference, repository, descriptor: { digest }, resolving }
  return Promise.race([resolving, loggedIn.then(() => located)])
}
