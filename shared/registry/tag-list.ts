import { AdmissionError, type ErrorCode, type FailedCall } from '../errors.ts'
import { getOwn } from '../json.ts'
import { MAX_DOCUMENT_VALUES, MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import type { Connection } from './connection.ts'
import { describeErrorCode } from './errors.ts'
import { parseJsonObject } from './json-object.ts'
import { nextPage } from './referrers.ts'
import { type Repository, toSubject } from './types.ts'

/** Tags that are asked for in one page: the most that ECR gives. */
const PAGE_TAGS = 1000

/** Pages of one list: 2,000 tags at a registry that gives only 100 in a page, as Quay does. */
const MAX_TAG_PAGES = 20

/** Reads all tags of a repository. It throws rather than return a part of them. */
export async function listTags(connection: Connection, repository: Repository): Promise<string[]> {
  const fail = (code: ErrorCode, why: string, call?: FailedCall) =>
    AdmissionError.about(toSubject(repository), code, `the list of tags ${why}`, call)
  const what = toSubject(repository, 'the list of tags')
  const first = connection.urlOf(repository, `tags/list?n=${PAGE_TAGS}`)
  const pages: string[][] = []
  for (let url = first; pages.length < MAX_TAG_PAGES;) {
    const response = await connection.get(repository, { url, maxBytes: MAX_MANIFEST_BYTES })
    const { status, body, headers } = response
    if (status !== 200) {
      const why = `answered ${status}${describeErrorCode(response)}`
      throw fail('REGISTRY_UNREACHABLE', why, { host: url.host, status })
    }
    const listed = getOwn(parseJsonObject(body, what, MAX_DOCUMENT_VALUES), 'tags')
    const tags = listed === null ? [] : listed
    if (!Array.isArray(tags) || !tags.every((tag) => typeof tag === 'string'))
      throw fail('REGISTRY_RESPONSE_INVALID', 'is malformed')
    pages.push(tags)
    // The specification lets a registry leave out the link to the next page.
    const afterFullPage = `${first.href}&last=${encodeURIComponent(tags.at(-1) ?? '')}`
    const next =
      nextPage(headers.get('link'), url) ??
      (tags.length === PAGE_TAGS ? new URL(afterFullPage) : undefined)
    if (next === undefined) return pages.flat()
    // The login is sent along, so it must stay with this host.
    if (next.origin !== first.origin)
      throw fail('REGISTRY_RESPONSE_INVALID', 'continues on another host')
    url = next
  }
  throw fail('REGISTRY_TOO_LARGE', `has more than ${MAX_TAG_PAGES} pages`)
}
