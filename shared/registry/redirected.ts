import type { AdmissionError } from '../errors.ts'
import type { GuardedRequest, GuardedResponse } from '../http/fetch.ts'
import { MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import type { SessionAuth } from './auth.ts'
import { parseChallenges } from './challenge.ts'
import { UnprovenAbsence } from './errors.ts'
import { isWebPage } from './intact.ts'
import { ACCEPT_MANIFESTS } from './manifest.ts'
import { formatRepository, type Repository } from './types.ts'

// A vendor's own domain or a company's gateway may redirect to a registry that wants a token even
// for public images. That registry gets an anonymous token, and never a login.

/** The path of a call to a registry, with the repository's name. */
const API_PATH = /^\/v2\/([a-z0-9][a-z0-9._/-]{0,254})\/(?:manifests|blobs|referrers|tags)\/[^/]+$/

type Fetch = (repository: Repository, request: GuardedRequest) => Promise<GuardedResponse>

export interface RedirectedResponse extends GuardedResponse {
  /** Gives the error to report if the response shows nothing, unless that is evidence. */
  doubtAbsence?: () => Promise<AdmissionError | undefined>
}

/** The requests of one review to the registries that others redirect to. */
export class RedirectedRegistries {
  readonly #anonymous: SessionAuth
  /** Each repository with a token to which it has served a manifest. */
  readonly #shown = new Set<string>()

  constructor(anonymous: SessionAuth) {
    this.#anonymous = anonymous
  }

  /**
   * Repeats a request with an anonymous token, at the address where its redirects were refused.
   * Returns `refused` itself unless a registry asks for a token there.
   *
   * @param hasLogin whether there is a login for the repository that has redirected
   */
  async repeat(
    request: GuardedRequest,
    refused: GuardedResponse,
    { fetch, hasLogin }: { fetch: Fetch; hasLogin: boolean },
  ): Promise<RedirectedResponse> {
    const { url } = refused
    const [, repository] = API_PATH.exec(url.pathname) ?? []
    const challenge = getTokenChallenge(refused)
    if (repository === undefined || challenge === undefined) return refused
    const where = { host: url.host, repository }
    const send = async (authorization: string) => {
      const response = await fetch(where, { ...request, url, authorization, staysOnOrigin: false })
      return { response, authorization }
    }
    const known = await this.#anonymous.authorization(where)
    const first = known === undefined ? undefined : await send(known)
    const { response, authorization } =
      first && first.response.status !== 401
        ? first
        : await send(await this.#anonymous.renew(where, known, challenge))
    const key = `${formatRepository(where)} ${authorization}`
    if (request.accept === ACCEPT_MANIFESTS && isManifest(response)) this.#shown.add(key)
    const doubtAbsence = async () => {
      if (hasLogin) return unproven(where, 'and the login for the image is not sent there')
      const isShown = this.#shown.has(key) || (await showsImage(where, url, authorization, fetch))
      return isShown ? undefined : unproven(where, 'and may hide the repository')
    }
    return { ...response, doubtAbsence }
  }
}

function getTokenChallenge({ status, headers }: GuardedResponse): string | undefined {
  const challenge = (status === 401 && headers.get('www-authenticate')) || ''
  return parseChallenges(challenge).some(({ scheme }) => scheme === 'bearer')
    ? challenge
    : undefined
}

/** Asks for the manifest of the image whose signatures or referrers are at this URL. */
async function showsImage(where: Repository, about: URL, authorization: string, fetch: Fetch) {
  const [, hex] = /sha256(?:-|:|%3A)([0-9a-f]{64})[^/]*$/.exec(about.pathname) ?? []
  if (hex === undefined) return false
  const url = new URL(`/v2/${where.repository}/manifests/sha256:${hex}`, about)
  const request = { url, accept: ACCEPT_MANIFESTS, maxBytes: MAX_MANIFEST_BYTES, head: true }
  return isManifest(await fetch(where, { ...request, authorization }))
}

export function isManifest(response: GuardedResponse): boolean {
  return response.status === 200 && !isWebPage(response)
}

function unproven(where: Repository, why: string): AdmissionError {
  const name = formatRepository(where)
  const message = `the registry redirects to ${name}, which shows nothing to an anonymous token, ${why}; check the name, or name the image by that registry and configure a login for it`
  return new UnprovenAbsence('REGISTRY_UNAUTHORIZED', message, { host: where.host })
}
