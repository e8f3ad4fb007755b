import { KIB } from './units.ts'

/** A response with role credentials, bytes: a session token takes a few KiB. */
export const MAX_AWS_CREDENTIALS_BYTES = 64 * KIB

/** Lambda gives a function CPU in proportion to its memory, and a review can use only one core. */
export const FULL_CPU_MEMORY_MB = 1769
