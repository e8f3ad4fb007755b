import { KIB, MIB } from './units.ts'

/** One API server response, bytes. An object has up to 1.5 MiB, and lists come in pages. */
export const MAX_CLUSTER_ANSWER_BYTES = 4 * MIB

/** All API server responses of one review but its lists, bytes. */
export const MAX_CLUSTER_REVIEW_BYTES = 8 * MIB

/**
 * The memory for the objects that one review reads from its cluster, bytes: more than 10,000 Pods
 * are counted at, and half of the heap of a server with 1 GiB.
 */
export const MAX_CLUSTER_MEMORY_BYTES = 256 * MIB

/** The same on Workers, where an instance has 128 MB for everything. */
export const MAX_WORKER_CLUSTER_MEMORY_BYTES = 48 * MIB

/** How long a namespace is cached, milliseconds: a changed label takes effect this much later. */
export const NAMESPACE_TTL_MS = 30_000

/**
 * Namespaces that one instance caches, and the largest cached, bytes: only unusual annotations
 * exceed it.
 */
export const MAX_CACHED_NAMESPACES = 500
export const MAX_CACHED_NAMESPACE_BYTES = 16 * KIB

/** An API server's CA bundle in the config, characters. Old and new CAs take a few thousand. */
export const MAX_CLUSTER_CA_CHARS = 64 * KIB

/** One response to a policy's request, bytes. The request is bounded by its CEL cost. */
export const MAX_HTTP_ANSWER_BYTES = MIB

/** All responses to requests of policies in one review, bytes. */
export const MAX_HTTP_REVIEW_BYTES = 4 * MIB

/** Headers of a policy's request, and the characters of one. */
export const MAX_HTTP_HEADERS = 50
export const MAX_HTTP_HEADER_CHARS = 8 * KIB

/** What a policy's `gzip.decompress` may give, bytes. */
export const MAX_UNPACKED_BYTES = 4 * MIB
