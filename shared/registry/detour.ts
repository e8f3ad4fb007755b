import { AdmissionError, type ErrorCode } from '../errors.ts'
import { MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import type { GuardedRequest, GuardedResponse } from './fetch.ts'
import { OCI_INDEX } from './manifest.ts'
import { doubtAbout, hasNoApi } from './referrers.ts'

/**
 * Wait for a web page that a registry redirects its referrers to, milliseconds: a firewall that lets
 * only the registry through must leave time for the fallback tag.
 */
const DETOUR_TIMEOUT_MS = 1000

/** What came of a redirect that led a request for referrers away from the registry. */
export interface Detour {
  /** The first page of the list. Without it, the fallback tag decides. */
  page?: GuardedResponse
  /** An error that may hide a list. It stands unless there is a fallback tag. */
  doubt?: AdmissionError | undefined
}

/** Errors of the other host. The request's own deadline and bounds are not among them. */
const NO_ANSWER: readonly ErrorCode[] = [
  'REGISTRY_UNREACHABLE',
  'REGISTRY_THROTTLED',
  'REGISTRY_FORBIDDEN_ADDRESS',
]

/**
 * Follows such a redirect, without the login. GHCR has no referrers API and redirects to a web page
 * of github.com, whose throttling says nothing about the image. Other registries forward their whole
 * API, and there an outage must not pass for "no referrers": a policy may demand that there are none.
 * The address tells them apart.
 */
export async function followDetour(
  url: URL,
  digest: string,
  fetch: (request: GuardedRequest) => Promise<GuardedResponse>,
): Promise<Detour> {
  const path = url.pathname.replace(/%3a/gi, ':')
  const isApi = path.includes('/v2/') && path.endsWith(`/referrers/${digest}`)
  const request = { url, accept: OCI_INDEX, maxBytes: MAX_MANIFEST_BYTES }
  try {
    const page = await fetch(isApi ? request : { ...request, onceWithinMs: DETOUR_TIMEOUT_MS })
    if (hasNoApi(page)) return isApi ? { doubt: doubtAbout(page) } : {}
    if (page.status === 200) return { page }
    const said = `GET ${url.host}${path}: answered ${page.status}`
    return isApi ? { doubt: new AdmissionError('REGISTRY_UNREACHABLE', said) } : {}
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || !NO_ANSWER.includes(thrown.code)) throw thrown
    return isApi ? { doubt: thrown } : {}
  }
}
