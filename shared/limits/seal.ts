import { KIB } from './units.ts'

/** A seal's default lifetime, milliseconds. Both phases of a request take under a minute. */
export const SEAL_TTL_MS = 120_000

/** No seal lives longer, milliseconds, whatever the config says. */
export const MAX_SEAL_TTL_MS = 300_000

/** Body of a seal before base64url, bytes. */
export const MAX_SEAL_BYTES = 32 * KIB

/** The seal annotation, characters: longer ones are not even decoded. */
export const MAX_SEAL_CHARS = 48 * KIB

/** All annotations of one object, bytes: the API server's own limit (TotalAnnotationSizeLimitB). */
export const MAX_ANNOTATIONS_BYTES = 256 * KIB

/** The readable outcomes record, bytes: what fits beside a seal and other people's annotations. */
export const MAX_OUTCOMES_BYTES = 64 * KIB
