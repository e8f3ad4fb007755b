import { KIB } from './units.ts'

/** A response with role credentials, bytes: a session token takes a few KiB. */
export const MAX_AWS_CREDENTIALS_BYTES = 64 * KIB
