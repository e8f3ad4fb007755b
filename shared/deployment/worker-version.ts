/** With this header, Cloudflare runs another version of a Worker's deployment, if it knows that one yet. */
export const VERSION_OVERRIDE_HEADER = 'cloudflare-workers-version-overrides'

/** The Worker sets this header if it is the version that the request has asked for. */
export const VERSION_HEADER = 'countersign-version'

/** `deploy` posts its questions to this path. Without the version's check key, the path does not exist. */
export const CHECK_PATH = '/v1/check'

/** The plain variable that holds the check key. `deploy` makes a new key for each version that it uploads. */
export const CHECK_KEY_VARIABLE = 'COUNTERSIGN_CHECK_KEY'
