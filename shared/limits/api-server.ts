import { KIB, MIB } from './units.ts'

/** A request as a whole, milliseconds: the default of the API server's `--request-timeout`. */
export const REQUEST_TIMEOUT_MS = 60_000

/** The API server's timeout for writing or deleting one object, milliseconds. */
export const WRITE_TIMEOUT_MS = 34_000

/** A request body, bytes: the API server's own bound. */
export const MAX_SERVER_BODY_BYTES = 3 * MIB

/** A webhook response that is read as YAML, characters: the parser needs up to 1 KB for each. */
export const MAX_YAML_REPLY_CHARS = 64 * KIB

/** A stored object, bytes: etcd's default. */
export const MAX_STORED_BYTES = 1.5 * MIB

/**
 * An object between two webhooks, characters of JSON. The API server has no such bound, but could
 * not store a fifth of it.
 */
export const MAX_PATCHED_CHARS = 8 * MIB

/** Go's clients make this many retries after `Retry-After`, and requests per redirect chain. */
export const MAX_WEBHOOK_RETRIES = 10
export const MAX_WEBHOOK_REDIRECTS = 10

/** The `valueExpression` of an audit annotation, bytes; the API server's limit. */
export const MAX_VALUE_EXPRESSION_BYTES = 5 * KIB

/** The value of a policy's audit annotation, bytes; the API server cuts off the rest. */
export const MAX_POLICY_ANNOTATION_BYTES = 10 * KIB

/** The result of a `messageExpression`, bytes; the API server discards a longer one. */
export const MAX_POLICY_MESSAGE_BYTES = 5 * KIB

/**
 * Cost of all expressions of one request. Budgets are per binding and parameter object, so only the
 * 34 seconds of a write bound their sum, and Kubernetes reckons ten million to the second.
 */
export const MAX_REQUEST_CEL_COST = 340_000_000
