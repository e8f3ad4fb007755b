import { KIB } from './units.ts'

/**
 * One request for role credentials without a response, milliseconds. The SDK sets no limit, and
 * every call of a client waits for the same request.
 */
export const AWS_CREDENTIALS_TIMEOUT_MS = 3000

/** A response with role credentials, bytes: a session token takes a few KiB. */
export const MAX_AWS_CREDENTIALS_BYTES = 64 * KIB

/** SDK clients that are kept, one for each service and region: an image's name chooses ECR's region. */
export const MAX_AWS_CLIENTS = 64
