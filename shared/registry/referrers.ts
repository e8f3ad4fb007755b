import { AdmissionError } from '../errors.ts'
import { getOwn } from '../json.ts'
import { MAX_REFERRER_PAGES, MAX_REFERRERS } from '../limits/signature.ts'
import { describeErrorCode, type GuardedResponse } from './fetch.ts'
import { brokenResponse, tryParseObject } from './intact.ts'
import { parseJsonObject } from './json-object.ts'
import { getMediaType, OCI_INDEX, readDescriptors } from './manifest.ts'
import type { Descriptor, Referrers } from './types.ts'

/**
 * Statuses that mean the referrers API is not supported. The OCI distribution specification says
 * 404; older registries also send the others.
 */
const UNSUPPORTED_STATUSES: readonly number[] = [400, 404, 405, 406, 501]

const LINK = /<([^<>]*)>([^<]*)/g
/** Consumes one whole parameter per match, which keeps parsing linear in the header's length. */
const PARAMETER = /;[ \t]*([^\s;="]*)[ \t]*(?:=[ \t]*(?:"([^"]*)"?|([^;,"]*)))?/g

/**
 * The referrers listed at this URL, or undefined when the registry has no referrers API and the
 * fallback tag must be read. The list is only a hint: each manifest states its own type and
 * subject. Pagination stays on one origin, because the credential is sent along.
 *
 * The registry generates the list, so an unreadable one is `REGISTRY_UNREACHABLE` and not a content
 * error. An overlong one is truncated, with `omitted` set.
 */
export async function listReferrers(
  first: URL,
  get: (page: URL) => Promise<GuardedResponse>,
): Promise<Referrers | undefined> {
  const found = new Map<string, Descriptor>()
  const what = `GET ${first.host}${first.pathname}`
  let page: URL | undefined = first
  for (let pages = 0; page !== undefined; pages++) {
    if (pages === MAX_REFERRER_PAGES || found.size >= MAX_REFERRERS) return atMost(found, true)
    const response = await unlessTooLarge(get(page))
    if (response === undefined) return atMost(found, true)
    if (pages === 0 && hasNoApi(response)) return undefined
    for (const each of readPage(response, what)) found.set(each.digest, each)
    page = nextPage(response.headers.get('link'), page)
    if (page !== undefined && page.origin !== first.origin) {
      throw unreadable(`${what}: the next page is on another origin`)
    }
  }
  return atMost(found, false)
}

/**
 * The entries of what a fallback tag holds. If that is no index there are none, as the distribution
 * specification says under "Listing Referrers": anyone who can push it could also push an empty
 * index.
 */
export function entriesUnderTag(bytes: Uint8Array): readonly Descriptor[] {
  try {
    return readDescriptors(parseJsonObject(bytes, 'fallback tag'))
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return []
    throw thrown
  }
}

/** The first `MAX_REFERRERS` of the descriptors, each digest once. */
export function distinct(descriptors: readonly Descriptor[]): Referrers {
  return atMost(new Map(descriptors.map((descriptor) => [descriptor.digest, descriptor])), false)
}

function atMost(found: ReadonlyMap<string, Descriptor>, hasMore: boolean): Referrers {
  const descriptors = [...found.values()].slice(0, MAX_REFERRERS)
  return { descriptors, omitted: found.size - descriptors.length + (hasMore ? 1 : 0) }
}

/**
 * Undefined for an oversized page. Anyone with push access can inflate one, and that must not hide
 * the entries of other pages.
 */
async function unlessTooLarge(answer: Promise<GuardedResponse>) {
  try {
    return await answer
  } catch (thrown) {
    if (thrown instanceof AdmissionError && thrown.code === 'REGISTRY_TOO_LARGE') return undefined
    throw thrown
  }
}

function readPage(response: GuardedResponse, what: string): readonly Descriptor[] {
  if (response.status !== 200) {
    throw unreadable(`${what}: answered ${response.status}${describeErrorCode(response)}`)
  }
  const index = tryParseObject(response)
  // Some registries write an empty list as null.
  if (index !== undefined && Array.isArray(getOwn(index, 'manifests') ?? []))
    return readDescriptors(index)
  throw brokenResponse(response, what, 'list')
}

/**
 * The error for a 200 that holds no list. A web UI that answers every unknown path looks like a
 * proxy's error page, so only a fallback tag shows that the registry has no referrers API.
 */
export function toListingError(response: GuardedResponse): AdmissionError | undefined {
  if (response.status !== 200 || !hasNoApi(response)) return undefined
  if (getOwn(tryParseObject(response) ?? {}, 'manifests') !== undefined) return undefined
  return brokenResponse(
    response,
    `GET ${response.url.host}${response.url.pathname}`.slice(0, 500),
    'list',
  )
}

/**
 * Also true for a 200 that is not an index, as catch-all web UIs send, and for a redirect that
 * brought no list.
 */
export function hasNoApi(response: GuardedResponse): boolean {
  if (UNSUPPORTED_STATUSES.includes(response.status) || response.leavesTo) return true
  return response.status === 200 && getMediaType(response.headers.get('content-type')) !== OCI_INDEX
}

function unreadable(message: string): AdmissionError {
  return new AdmissionError('REGISTRY_UNREACHABLE', message)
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
