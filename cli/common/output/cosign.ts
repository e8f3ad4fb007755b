/** Writes a config that names no service. Without one, cosign 3 uploads a signature to Sigstore's public log. */
export const CREATE_EMPTY_SIGNING_CONFIG = 'cosign signing-config create --out no-services.json'

/** The flag that signs with that config. */
export const USE_EMPTY_SIGNING_CONFIG = '--signing-config no-services.json'
