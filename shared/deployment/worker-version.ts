/**
 * This header asks Cloudflare to run a particular version of a Worker. It has no effect until
 * Cloudflare knows that version as part of the Worker's deployment.
 */
export const VERSION_OVERRIDE_HEADER = 'cloudflare-workers-version-overrides'

/** The Worker sets this header if it is the version that the request has asked for. */
export const VERSION_HEADER = 'countersign-version'

/** `deploy` posts its checks here. The path exists only for requests with the check key. */
export const CHECK_PATH = '/v1/check'

/** The plain variable that holds the check key. `deploy` makes a new key for each version that it uploads. */
export const CHECK_KEY_VARIABLE = 'COUNTERSIGN_CHECK_KEY'
