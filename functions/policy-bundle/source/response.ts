import type { Platform } from '#functions/adapters/ports.ts'
import type { Bytes } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { AdmissionError } from '#shared/errors.ts'
import { unavailable } from '../errors.ts'

export type Fetched =
  { status: 'unchanged' } | { status: 'found'; file: Bytes; etag: string | undefined }

export interface FetchContext {
  config: Config
  platform: Platform
  signal: AbortSignal
}

/** The longest ETag that is sent back, characters. Stores use a hash. */
const MAX_ETAG_CHARS = 256

const REDIRECTS = '; redirects are not followed'
const HINTS: Readonly<Record<number, string>> = {
  301: `${REDIRECTS} (S3 returns this when the bucket is in another region)`,
  302: REDIRECTS,
  303: REDIRECTS,
  307: REDIRECTS,
  308: REDIRECTS,
  403: ' (S3 also returns this for a missing object, unless the role may list the bucket)',
}

/** The error for a response that has no policy bundle. */
export function unexpectedStatus(status: number): AdmissionError {
  return unavailable(`answered ${status}${HINTS[status] ?? ''}`, undefined, status)
}

/** Accepts only a well-formed ETag, because it is sent back in `If-None-Match`. */
export function sanitizeEtag(text: string | null): string | undefined {
  const isEtag =
    text !== null && text.length <= MAX_ETAG_CHARS && /^(W\/)?"[\x21\x23-\x7e]*"$/.test(text)
  return isEtag ? text : undefined
}
