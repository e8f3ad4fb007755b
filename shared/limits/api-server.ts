import { KIB, MIB } from './units.ts'

/** A request as a whole, milliseconds: the default of the API server's `--request-timeout`. */
export const REQUEST_TIMEOUT_MS = 60_000

/** Writing or deleting one object, milliseconds: the API server's bound, whatever the client asks for. */
export const WRITE_TIMEOUT_MS = 34_000

/** A request body, bytes: the API server's own bound. */
export const MAX_SERVER_BODY_BYTES = 3 * MIB

/** Operations in a client's JSON patch: the API server's own bound. */
export const MAX_CLIENT_PATCH_OPERATIONS = 10_000

/**
 * Operations in the patch of a webhook or policy. The API server has no such bound, but each
 * insertion may move a whole list.
 */
export const MAX_MUTATOR_PATCH_OPERATIONS = 50_000

/**
 * JSON values in all answers of one request and in the objects that they patch: a few seconds of
 * work, and enough for a thousand patches of a large Pod.
 */
export const MAX_WEBHOOK_VALUES = 600_000

/** JSON text that counts as one such value, characters: about what a value takes with its key. */
export const CHARS_PER_VALUE = 16

/** Validating webhooks that are really waited for at once: all their answers are in memory. */
export const MAX_PARALLEL_CALLS = 32

/** A webhook's answer that is read as YAML, characters: the parser needs up to 1 KB for each. */
export const MAX_YAML_REPLY_CHARS = 64 * KIB

/** A stored object, bytes: etcd's default. */
export const MAX_STORED_BYTES = 1.5 * MIB

/**
 * An object between two webhooks, characters of JSON. The API server has no such bound, but could
 * not store a fifth of it.
 */
export const MAX_PATCHED_CHARS = 8 * MIB

/** Retries after `Retry-After`, and requests in a chain of redirects: the bounds of Go's clients. */
export const MAX_WEBHOOK_RETRIES = 10
export const MAX_WEBHOOK_REDIRECTS = 10

/** An error response's body as it is quoted in a message, characters: client-go's bound. */
export const MAX_QUOTED_BODY_CHARS = 2048

/**
 * Attempts to write an object that keeps changing. The API server goes on until the request times
 * out, which in simulated time may be never.
 */
export const MAX_WRITE_ATTEMPTS = 10
