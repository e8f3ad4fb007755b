import * as fc from 'fast-check'
import type { FetchPort } from '#shared/ports.ts'
import { scale } from '#test/runner/random.ts'

// A registry's login and front end, played before a registry that has neither.

/** The login that may read everything. Any other user with this password may not read `security/`. */
export const READER = { username: 'reader', password: 'correct-horse' }

const errors = (first: object) => ({ errors: [first] })

/** How registries word "no such manifest", after their documentation and their users' reports. */
export const ABSENCES = {
  'Distribution, GHCR and ACR': errors({ code: 'MANIFEST_UNKNOWN', message: 'manifest unknown' }),
  'Docker Hub': errors({ code: 'MANIFEST_UNKNOWN', message: '', detail: 'unknown tag=1' }),
  ECR: errors({ code: 'MANIFEST_UNKNOWN', message: 'Requested image not found' }),
  'ECR and Artifact Registry, of a repository': errors({ code: 'NAME_UNKNOWN', message: 'no' }),
  'Quay, of a deleted tag': errors({ code: 'TAG_EXPIRED', detail: {}, message: 'Tag expired' }),
  Harbor: errors({ code: 'NOT_FOUND', message: 'artifact shop/api:1 not found' }),
  Artifactory: errors({ status: 404, message: 'Not Found' }),
}

/** The ways in which working registries differ. The first of each is the usual one. */
const HABITS = {
  login: ['bearer', 'basic', 'none'],
  /** Whether strangers may read what is outside `security/`. */
  isPublic: [false, true],
  ping: ['challenges', 'is open', 'names an example scope'],
  /** What a request without a login gets. One with a login that lacks access gets 404. */
  stranger: ['401', '401 without a challenge', '403', '404'],
  challenge: ['quoted', 'bare', 'upper case', 'spaced', 'with two scopes'],
  scope: ['as in the path', 'rewritten', 'unnamed', 'named to a token only'],
  token: ['token', 'access_token', 'an empty token and access_token', 'Token'],
  head: ['works', '403', '404', '405', '500', '502', 'has no digest', 'is cut'],
  type: ['right', "Docker's", 'text/plain', 'application/octet-stream', 'with a charset'],
  digest: ['right', 'missing', 'wrong for signature tags'],
  blobs: ['served', 'redirected'],
  referrers: [
    'listed',
    'null if empty',
    '404',
    "Go's 404",
    'bare 404',
    '400',
    '405',
    '406',
    'GHCR',
    "a cache's own empty list",
    'a page',
  ],
  /** When a repository outside `security/` gets its content. */
  filled: ['from the start', 'on the first pull of an image'],
  absence: Object.keys(ABSENCES) as (keyof typeof ABSENCES)[],
} as const

export type Habits = { -readonly [Name in keyof typeof HABITS]: (typeof HABITS)[Name][number] }

const mapHabits = <T>(pick: (values: readonly unknown[]) => T) =>
  Object.fromEntries(Object.entries(HABITS).map(([name, values]) => [name, pick(values)]))

// Both casts hold because each member is one of the values of its name.
export const USUAL = mapHabits(([first]) => first) as Habits
export const anyHabits = fc.record(
  mapHabits((values) => fc.constantFrom(...values)),
) as fc.Arbitrary<Habits>

/** The cases of a seeded test. */
export function drawCases<T>(arbitrary: fc.Arbitrary<T>, runs: number, few = runs): Promise<T[]> {
  return fc.sample<T>(arbitrary, { numRuns: scale(runs, few), plugins: [fc.unbiased()] })
}

export interface FrontEndPlaces {
  /** The URLs of the front end, of the storage that it redirects to, and of the registry. */
  origin: string
  storage: string
  upstream: string
}

interface ManifestRequest {
  method: string
  accept: string
}

const ROUTE = /^\/v2\/(.+)\/(manifests|blobs|referrers|tags)\/(.+)$/
const INDEX = 'application/vnd.oci.image.index.v1+json'
const API_HEADER = { 'docker-distribution-api-version': 'registry/2.0' }

export class FrontEnd {
  /** `GET /v2/app/manifests/1` for each request so far. */
  readonly requests: string[] = []
  /** The requests that took a login to another host than the registry's. */
  readonly leaks: string[] = []
  readonly #places: FrontEndPlaces
  readonly #habits: Habits
  readonly #pulled = new Set<string>()

  constructor(places: FrontEndPlaces, habits: Partial<Habits> = {}) {
    this.#places = places
    this.#habits = { ...USUAL, ...habits }
  }

  readonly fetch = (async (address, { method = 'GET', headers = {} }) => {
    const url = new URL(address)
    this.requests.push(`${method} ${url.pathname}`)
    const { authorization, accept = '*/*' } = headers
    if (url.origin !== this.#places.origin) {
      if (authorization !== undefined) this.leaks.push(address)
      if (url.pathname.includes('/packages/')) return new Response('<html>', { status: 429 })
      return fetch(this.#places.upstream + url.pathname)
    }
    if (url.pathname === '/token') return this.#issueToken(url, authorization)
    const [, name, kind = '', reference = ''] = ROUTE.exec(url.pathname) ?? []
    if (name === undefined) return this.#ping(authorization)
    const refusal = this.#refuse(name, authorization)
    if (refusal !== undefined) return refusal
    if (kind === 'manifests' && !reference.startsWith('sha256-'))
      return this.#pull(name, reference, { method, accept })
    if (!this.#isFilled(name)) return refuse(404, 'NAME_UNKNOWN')
    if (kind === 'referrers') return this.#listReferrers(url)
    if (kind === 'manifests') return this.#getManifest(name, reference, { method, accept })
    if (kind === 'blobs' && this.#habits.blobs === 'redirected')
      return Response.redirect(this.#places.storage + url.pathname, 307)
    return fetch(this.#places.upstream + url.pathname)
  }) satisfies FetchPort

  #isFilled(name: string): boolean {
    const isAlways = this.#habits.filled === 'from the start' || name.startsWith('security/')
    return isAlways || this.#pulled.has(name)
  }

  /** Requests that are sent beside this one arrive while it waits for the registry. */
  async #pull(name: string, reference: string, request: ManifestRequest): Promise<Response> {
    const response = await this.#getManifest(name, reference, request)
    if (response.ok) this.#pulled.add(name)
    return response
  }

  #ping(authorization: string | undefined): Response {
    const { login, ping } = this.#habits
    if (login === 'none' || ping === 'is open' || authorization) return Response.json({})
    return this.#challenge(ping === 'challenges' ? undefined : 'repository:user/image:pull')
  }

  #challenge(scope: string | undefined): Response {
    const { login, challenge: style } = this.#habits
    const { origin } = this.#places
    const scopes = scope === undefined ? [] : [scope]
    if (scope !== undefined && style === 'with two scopes') scopes.unshift('repository:base:pull')
    const bearer = [
      ['realm', `${origin}/token`],
      ['service', new URL(origin).host],
      ...scopes.map((each) => ['scope', each]),
    ]
    const params = (login === 'basic' ? [['realm', 'Our Registry']] : bearer).map(
      ([name = '', value]) =>
        `${style === 'upper case' ? name.toUpperCase() : name}=${style === 'bare' ? value : `"${value}"`}`,
    )
    const scheme = style === 'upper case' ? login.toUpperCase() : login
    const header = `${scheme} ${params.join(style === 'spaced' ? ', ' : ',')}`
    return refuse(401, 'UNAUTHORIZED', { 'www-authenticate': header })
  }

  #issueToken(url: URL, authorization: string | undefined): Response {
    const user = readUser(authorization)
    const scopes = url.searchParams.getAll('scope').flatMap((each) => each.split(' '))
    if (authorization !== undefined && user === undefined) return refuse(401, 'UNAUTHORIZED')
    if (scopes.includes('repository:user/image:pull')) return refuse(403, 'DENIED')
    const token = btoa(JSON.stringify({ user, scopes }))
    const { token: member } = this.#habits
    const isBoth = member === 'an empty token and access_token'
    return Response.json(isBoth ? { token: '', access_token: token } : { [member]: token })
  }

  #refuse(name: string, authorization: string | undefined): Response | undefined {
    const { login, isPublic, stranger, scope: naming } = this.#habits
    const isSecret = name.startsWith('security/')
    if (login === 'none' || (isPublic && !isSecret)) return undefined
    const isRewritten = naming === 'rewritten' || naming === 'named to a token only'
    const scope = `repository:${isRewritten ? 'store/' : ''}${name}:pull`
    const token: { user?: string; scopes: string[] } | undefined = authorization?.startsWith(
      'Bearer',
    )
      ? JSON.parse(atob(authorization.slice(7)))
      : undefined
    if (token?.scopes.includes(scope) === false) return this.#challenge(scope)
    const user = token?.user ?? readUser(authorization)
    if (user !== undefined)
      return isSecret && user !== READER.username ? refuse(404, 'NAME_UNKNOWN') : undefined
    if (authorization?.startsWith('Basic') || stranger === '401')
      return this.#challenge(
        naming === 'as in the path' || naming === 'rewritten' ? scope : undefined,
      )
    return refuse(Number.parseInt(stranger, 10), stranger === '404' ? 'NAME_UNKNOWN' : 'DENIED')
  }

  async #listReferrers({ pathname }: URL): Promise<Response> {
    const { referrers } = this.#habits
    switch (referrers) {
      case 'listed':
      case 'null if empty': {
        const listed = await this.#readReferrers(pathname)
        const manifests = listed.length === 0 && referrers !== 'listed' ? null : listed
        return toIndex(manifests)
      }
      case "a cache's own empty list":
        return toIndex([])
      case 'a page':
        return new Response('<html>', { status: 404, headers: { 'content-type': 'text/html' } })
      case "Go's 404":
        return new Response('404 page not found\n', { status: 404, headers: API_HEADER })
      case 'GHCR':
        return Response.redirect(`${this.#places.storage}/-/v2/packages/container/package/a`, 303)
      case '400':
      case '404':
        return refuse(Number(referrers), 'UNSUPPORTED')
      default:
        return new Response(null, { status: Number(referrers.slice(-3)) })
    }
  }

  /** From the registry's API, or from its fallback tag. */
  async #readReferrers(path: string): Promise<unknown[]> {
    for (const each of [path, path.replace('/referrers/sha256:', '/manifests/sha256-')]) {
      const response = await fetch(this.#places.upstream + each, { headers: { accept: INDEX } })
      const text = await response.text()
      if (response.ok) return JSON.parse(text).manifests ?? []
    }
    return []
  }

  async #getManifest(
    name: string,
    reference: string,
    { method, accept }: ManifestRequest,
  ): Promise<Response> {
    const { head, type, digest, absence, referrers } = this.#habits
    const absent = () => Response.json(ABSENCES[absence], { status: 404 })
    if (method === 'HEAD' && head === 'is cut') throw new TypeError('the connection was cut')
    if (method === 'HEAD' && Number(head)) return new Response(null, { status: Number(head) })
    if (/^sha256-\w+$/.test(reference)) {
      const listed = await this.#readReferrers(
        `/v2/${name}/referrers/${reference.replace('-', ':')}`,
      )
      const hasApi = referrers === 'listed' || referrers === 'null if empty'
      return hasApi || listed.length === 0 ? absent() : toIndex(listed)
    }
    const url = `${this.#places.upstream}/v2/${name}/manifests/${reference}`
    const response = await fetch(url, { headers: { accept } })
    const body = await response.arrayBuffer()
    if (response.status === 404) return absent()
    const right = response.headers.get('content-type') ?? ''
    const types: Record<string, string> = {
      right,
      "Docker's": 'application/vnd.docker.distribution.manifest.v2+json',
      'with a charset': `${right}; charset=utf-8`,
    }
    const isWrong = digest === 'wrong for signature tags' && reference.startsWith('sha256-')
    const isMissing = digest === 'missing' || (method === 'HEAD' && head === 'has no digest')
    const stated = isWrong
      ? `sha256:${'0'.repeat(64)}`
      : response.headers.get('docker-content-digest')
    const headers = {
      'content-type': types[type] ?? type,
      'content-length': `${body.byteLength}`,
      ...(!isMissing && { 'docker-content-digest': stated ?? '' }),
    }
    return new Response(method === 'HEAD' ? null : body, { headers })
  }
}

function readUser(authorization: string | undefined): string | undefined {
  if (!authorization?.startsWith('Basic ')) return undefined
  const [user, password] = atob(authorization.slice(6)).split(':')
  return password === READER.password ? user : undefined
}

export function refuse(status: number, code: string, headers = {}): Response {
  return Response.json(errors({ code }), { status, headers })
}

function toIndex(manifests: unknown): Response {
  const index = { schemaVersion: 2, mediaType: INDEX, manifests }
  return new Response(JSON.stringify(index), { headers: { 'content-type': INDEX } })
}
