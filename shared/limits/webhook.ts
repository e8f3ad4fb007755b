import { MIB } from './units.ts'

/** Match conditions of one webhook or admission policy: the API server's own bound. */
export const MAX_MATCH_CONDITIONS = 64

/** A webhook URL, characters. API Gateway allows 10,240 bytes with headers and `?timeout=`. */
export const MAX_WEBHOOK_URL_CHARS = 8000

/**
 * The names of image policies that a URL and a log line keep. People can
 * read so many, and they take little more room than a short name.
 */
export const MAX_READABLE_NAMES = 5

/** Headers of a webhook's response, bytes: the bound of Go's client. */
export const MAX_WEBHOOK_HEADER_BYTES = 10 * MIB

/** A webhook's response body, bytes. It fits a base64 patch of several maximal objects. */
export const MAX_WEBHOOK_REPLY_BYTES = 16 * MIB
