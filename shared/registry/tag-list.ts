import { AdmissionError } from '../errors.ts'
import { getOwn } from '../json.ts'
import { MAX_DOCUMENT_VALUES, MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import type { Connection } from './connection.ts'
import { describeErrorCode } from './errors.ts'
import { parseJsonObject } from './json-object.ts'
import { nextPage } from './referrers.ts'
import { formatRepository, type Repository } from './types.ts'

/** Tags that are asked for in one page: the most that ECR gives. */
const PAGE_TAGS = 1000

/** Pages of one list: 2,000 tags at a registry that gives only 100 in a page, as Quay does. */
const MAX_TAG_PAGES = 20

/** Reads all tags of a repository. It throws rather than return a part of them. */
export async function listTags(connection: Connection, repository: Repository): Promise<string[]> {
  const what = `${formatRepository(repository)}: the list of tags`
  const first = connection.urlOf(repository, `tags/list?n=${PAGE_TAGS}`)
  const pages: string[][] = []
  for (let url = first; pages.length < MAX_TAG_PAGES; ) {
    const response = await connection.get(repository, { url, maxBytes: MAX_MANIFEST_BYTES })
    const { status, body, headers } = response
    if (status !== 200) {
      const message = `${what} answered ${status}${describeErrorCode(response)}`
      throw new AdmissionError('REGISTRY_UNREACHABLE', message, { host: url.host, status })
    }
    const listed = getOwn(parseJsonObject(body, what, MAX_DOCUMENT_VALUES), 'tags')
    const tags = listed === null ? [] : listed
    if (!Array.isArray(tags) || !tags.every((tag) => typeof tag === 'string'))
      throw new AdmissionError('REGISTRY_RESPONSE_INVALID', `${what} is malformed`)
    pages.push(tags)
    // The specification lets a registry leave out the link to the next page.
    const afterFullPage = `${first.href}&last=${encodeURIComponent(tags.at(-1) ?? '')}`
    const next =
      nextPage(headers.get('link'), url) ??
      (tags.length === PAGE_TAGS ? new URL(afterFullPage) : undefined)
    if (next === undefined) return pages.flat()
    // The login is sent along, so it must stay with this host.
    if (next.origin !== first.origin)
      throw new AdmissionError('REGISTRY_RESPONSE_INVALID', `${what} continues on another host`)
    url = next
  }
  throw new AdmissionError('REGISTRY_TOO_LARGE', `${what} has more than ${MAX_TAG_PAGES} pages`)
}
