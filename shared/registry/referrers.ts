import { AdmissionError, type ErrorCode, type ErrorSubject } from '../errors.ts'
import type { GuardedRequest, GuardedResponse } from '../http/fetch.ts'
import { getOwn, type JsonObject } from '../json.ts'
import { MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import { MAX_REFERRER_PAGES, MAX_REFERRERS } from '../limits/signature.ts'
import { checkNoApi } from './absence.ts'
import type { Connection } from './connection.ts'
import { describeErrorCode } from './errors.ts'
import {
  assertIntact,
  brokenResponse,
  isWebPage,
  tryParseObject,
  UnconfirmedManifest,
} from './intact.ts'
import { getMediaType, OCI_INDEX, readDescriptors } from './manifest.ts'
import type { RedirectedResponse } from './redirected.ts'
import { type Descriptor, type Referrers, type Repository, toApiHost } from './types.ts'

/** This registry has the referrers API. Where it does not serve it, its front end answers 404 with a web page. */
const KUBERNETES_REGISTRY = 'registry.k8s.io'

export function isKubernetesRegistry(host: string): boolean {
  return toApiHost(host) === KUBERNETES_REGISTRY
}

/**
 * Statuses that mean the referrers API is not supported. The OCI distribution specification says
 * 404; older registries also send the others.
 */
const UNSUPPORTED_STATUSES: readonly number[] = [400, 404, 405, 406, 501]

/**
 * Wait for GHCR's web page, milliseconds: a firewall that lets only the registry through must leave
 * time for the fallback tag.
 */
const REDIRECT_TIMEOUT_MS = 1000

/** Errors of the host that a registry redirects to. The request's own deadline and bounds are not. */
const NO_ANSWER: readonly ErrorCode[] = [
  'REGISTRY_UNREACHABLE',
  'REGISTRY_THROTTLED',
  'REGISTRY_FORBIDDEN_ADDRESS',
]

const LINK = /<([^<>]*)>([^<]*)/g
/** Consumes one whole parameter per match, which keeps parsing linear in the header's length. */
const PARAMETER = /;[ \t]*([^\s;="]*)[ \t]*(?:=[ \t]*(?:"([^"]*)"?|([^;,"]*)))?/g

/** What the referrers API gave. */
interface Listing {
  referrers: Referrers
  /** True if signers may have written the fallback tag instead. */
  needsTag: boolean
  /** Why the answer may hide a list, unless there is a fallback tag. */
  error?: AdmissionError | undefined
  /** See `checkNoApi`. */
  isUnconfirmed?: boolean
}

const NO_API: Listing = { referrers: { descriptors: [], omitted: 0 }, needsTag: true }

type Get = (request: GuardedRequest) => Promise<RedirectedResponse>

/**
 * Lists the referrers of a digest. The list is only a hint: each manifest states its own type and
 * subject. The registry generates it, so an unreadable one is `REGISTRY_UNREACHABLE` and not a
 * content error. An overlong one is truncated, with `omitted` set.
 */
export async function askReferrersApi(
  connection: Connection,
  repository: Repository,
  digest: string,
): Promise<Listing & { isAnonymous: boolean }> {
  const { noReferrersApi: named = [] } = connection
  const { host } = repository
  if (named.some((each) => toApiHost(each) === toApiHost(host)))
    return { ...NO_API, isAnonymous: false }
  // A firewall or an outage gives the same pages. The cost comes first, since long texts are cut.
  const advice = `; if ${host} has no referrers API (otherwise this hides signatures, even from block lists), set registries.noReferrersApi: ${JSON.stringify([...named, host])}`
  const url = connection.urlOf(repository, `referrers/${digest}`)
  const get = (request: GuardedRequest) =>
    connection.get(repository, request, { pageAdvice: advice, expected: UNSUPPORTED_STATUSES })
  const read = (page: GuardedResponse | undefined) => readPages(page, url, repository, get, advice)
  const first = await unlessTooLarge(get({ ...toRequest(url), staysOnOrigin: true }))
  const isPage = first?.status === 404 && isWebPage(first)
  // A config with the key says itself which pages to believe.
  if (isPage && isKubernetesRegistry(host) && connection.noReferrersApi === undefined)
    return { ...NO_API, isAnonymous: false }
  const fetch: Get = (request) => connection.fetchFollowing(repository, request)
  const listing = await (first?.leavesTo === undefined
    ? read(first)
    : followRedirect(first.leavesTo, fetch, read))
  const isElsewhere = first?.leavesTo !== undefined && !listing.needsTag
  return { ...listing, isAnonymous: isElsewhere || first?.isAnonymous === true }
}

/** Pagination stays on the registry's origin, because the credential is sent along. */
async function readPages(
  first: GuardedResponse | undefined,
  url: URL,
  repository: Repository,
  get: Get,
  advice: string,
): Promise<Listing> {
  const what = { what: `GET ${url.host}${url.pathname}`, repository }
  // Signers take a list with another content type for the lack of an API.
  const needsTag =
    first !== undefined && getMediaType(first.headers.get('content-type')) !== OCI_INDEX
  const isOther = needsTag && first.status === 200 && parseList(first) === undefined
  if (first !== undefined && (isOther || UNSUPPORTED_STATUSES.includes(first.status)))
    return { ...NO_API, ...checkNoApi(first, what, advice) }
  const found = new Map<string, Descriptor>()
  let [response, page] = [first, url]
  for (let pages = 1; response !== undefined; pages++) {
    for (const each of readPage(response, what, advice)) found.set(each.digest, each)
    const next = nextPage(response.headers.get('link'), page)
    if (next === undefined) return { referrers: atMost(found, false), needsTag }
    if (next.origin !== url.origin) throw unreadable(what, 'the next page is on another origin')
    if (pages === MAX_REFERRER_PAGES || found.size >= MAX_REFERRERS) break
    page = next
    response = await unlessTooLarge(get(toRequest(page)))
  }
  return { referrers: atMost(found, true), needsTag }
}

/**
 * Follows a redirect to another host, without the login. GHCR has no referrers API and redirects to
 * a package's page on github.com, whose answer says nothing about the image. Any other host may be
 * the registry's API, or a page about its outage, and must not pass for "no referrers".
 */
async function followRedirect(
  url: URL,
  fetch: Get,
  read: (first: GuardedResponse | undefined) => Promise<Listing>,
): Promise<Listing> {
  const isPackagePage = url.pathname.includes('/packages/container/')
  const request = { ...toRequest(url), ...(isPackagePage && { onceWithinMs: REDIRECT_TIMEOUT_MS }) }
  let listing: Listing
  try {
    const response = await unlessTooLarge(fetch(request))
    listing = await read(response)
    const isEmpty = listing.referrers.descriptors.length === 0
    if (isEmpty)
      listing = { ...listing, error: listing.error ?? (await response?.doubtAbsence?.()) }
  } catch (error) {
    if (!(error instanceof AdmissionError) || !NO_ANSWER.includes(error.code)) throw error
    listing = { ...NO_API, error }
  }
  return isPackagePage ? { ...listing, error: undefined, isUnconfirmed: false } : listing
}

/** The tag schema of the distribution specification: the digest with `-` for `:`. */
export function fallbackTag(digest: string): string {
  return digest.replace(':', '-')
}

/**
 * Adds the entries of what a fallback tag holds. If that is no index there are none, as the
 * distribution specification says under "Listing Referrers": anyone who can push it could also push
 * an empty index.
 */
export function addTagged(listed: Referrers, index: JsonObject = {}): Referrers {
  const found = new Map(listed.descriptors.map((each) => [each.digest, each]))
  const added = readDescriptors(index).filter(({ digest }) => !found.has(digest))
  for (const each of added) found.set(each.digest, each)
  const all = atMost(found, listed.omitted > 0)
  const fromTag = all.descriptors.slice(listed.descriptors.length).map(({ digest }) => digest)
  return { ...all, fromTag }
}

/** As `addTagged`, for a response that has not been checked. */
export async function addTaggedResponse(
  listed: Referrers,
  tagged: GuardedResponse,
  what: ErrorSubject,
): Promise<Referrers> {
  const error = await assertIntact(tagged, what).catch((thrown: unknown) => {
    if (thrown instanceof UnconfirmedManifest) return thrown
    throw thrown
  })
  return { ...addTagged(listed, tryParseObject(tagged)), ...(error && { error }) }
}

function toRequest(url: URL): GuardedRequest {
  return { url, accept: OCI_INDEX, maxBytes: MAX_MANIFEST_BYTES }
}

function atMost(found: ReadonlyMap<string, Descriptor>, hasMore: boolean): Referrers {
  const descriptors = [...found.values()].slice(0, MAX_REFERRERS)
  return { descriptors, omitted: found.size - descriptors.length + (hasMore ? 1 : 0) }
}

/**
 * Undefined for an oversized page. Anyone with push access can inflate one, and that must not hide
 * the entries of other pages.
 */
async function unlessTooLarge<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer
  } catch (thrown) {
    if (thrown instanceof AdmissionError && thrown.code === 'REGISTRY_TOO_LARGE') return undefined
    throw thrown
  }
}

function readPage(
  response: GuardedResponse,
  what: ErrorSubject,
  advice: string,
): readonly Descriptor[] {
  if (response.status !== 200) {
    const end = isWebPage(response) ? advice : describeErrorCode(response)
    throw AdmissionError.answered(what, 'REGISTRY_UNREACHABLE', `${response.status}${end}`)
  }
  const listed = parseList(response)
  if (listed !== undefined) return listed
  throw brokenResponse(response, what, 'list')
}

/** Some registries write an empty list as null, or leave it out of the index. */
function parseList(response: GuardedResponse): readonly Descriptor[] | undefined {
  const index = tryParseObject(response) ?? {}
  const entries = getOwn(index, 'manifests')
  const isEmpty =
    entries === undefined ? getOwn(index, 'schemaVersion') !== undefined : entries === null
  return isEmpty || Array.isArray(entries) ? readDescriptors(index) : undefined
}

function unreadable(what: ErrorSubject, detail: string): AdmissionError {
  return AdmissionError.about(what, 'REGISTRY_UNREACHABLE', detail)
}

/**
 * The URL of the next page in a `Link` header, or undefined when there is none. Resolved against
 * the page it came with; the caller checks where it leads.
 *
 * @example nextPage('</v2/app/referrers/sha256:…?n=2>; rel="next"', page)
 */
export function nextPage(header: string | null, page: URL): URL | undefined {
  for (const [, target = '', parameters = ''] of (header ?? '').matchAll(LINK)) {
    const isNext = [...parameters.matchAll(PARAMETER)].some(([, name, quoted, token]) =>
      isNextRelation(name, quoted ?? token),
    )
    if (isNext && URL.canParse(target, page.href)) return new URL(target, page)
  }
  return undefined
}

/** A relation may be one of several in a list with spaces. */
function isNextRelation(name: string | undefined, value = ''): boolean {
  return name?.toLowerCase() === 'rel' && value.toLowerCase().split(/[ \t]/).includes('next')
}
