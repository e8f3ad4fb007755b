import { MIB } from './units.ts'

/** Match conditions of one webhook or admission policy: the API server's own bound. */
export const MAX_MATCH_CONDITIONS = 64

/** URL of a webhook, characters: API Gateway takes 10,240 bytes of request line and headers, and `?timeout=` is added. */
export const MAX_WEBHOOK_URL_CHARS = 8000

/** Headers of a webhook's response, bytes: the bound of Go's client. */
export const MAX_WEBHOOK_HEADER_BYTES = 10 * MIB

/** Body of a webhook's response, bytes: room for the base64 of a patch several times the largest object. */
export const MAX_WEBHOOK_REPLY_BYTES = 16 * MIB
