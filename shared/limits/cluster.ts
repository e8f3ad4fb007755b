import { KIB, MIB } from './units.ts'

/** One answer of an API server, bytes: an object takes up to 1.5 MiB in etcd, a list of a thousand Pods more than this. */
export const MAX_CLUSTER_ANSWER_BYTES = 4 * MIB

/** All answers of an API server in one review, bytes: they are kept, parsed, until it is answered. */
export const MAX_CLUSTER_REVIEW_BYTES = 8 * MIB

/** How long a namespace is cached, milliseconds: a changed label takes effect this much later. */
export const NAMESPACE_TTL_MS = 30_000

/**
 * Namespaces that one isolate caches, and the largest cached, bytes: only unusual annotations
 * exceed it.
 */
export const MAX_CACHED_NAMESPACES = 500
export const MAX_CACHED_NAMESPACE_BYTES = 16 * KIB

/** PEM certificates of an API server's authority in the config, characters: a bundle with old and new ones takes a few thousand. */
export const MAX_CLUSTER_CA_CHARS = 64 * KIB

/** One answer to a policy's request, bytes; what a policy sends is bounded by the cost of making it. */
export const MAX_HTTP_ANSWER_BYTES = MIB

/** All answers to requests of policies in one review, bytes. */
export const MAX_HTTP_REVIEW_BYTES = 4 * MIB

/** Headers of a policy's request, and the characters of one. */
export const MAX_HTTP_HEADERS = 50
export const MAX_HTTP_HEADER_CHARS = 8 * KIB

/** What a policy's `gzip.decompress` may give, bytes. */
export const MAX_UNPACKED_BYTES = 4 * MIB
