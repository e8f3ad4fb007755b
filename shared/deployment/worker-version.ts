/** With this header, Cloudflare runs another version of a Worker's deployment, if it knows that one yet. */
export const VERSION_OVERRIDE_HEADER = 'cloudflare-workers-version-overrides'

/** The Worker sets this header if it is the version that the request has asked for. */
export const VERSION_HEADER = 'countersign-version'
