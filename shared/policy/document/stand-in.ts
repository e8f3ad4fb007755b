import type { LoadOptions } from './options.ts'

/** The least that loads as a trusted root: one log, whose private key was thrown away. */
const TRUSTED_ROOT = JSON.stringify({
  mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1',
  tlogs: [
    {
      baseUrl: 'https://log.invalid',
      hashAlgorithm: 'SHA2_256',
      logId: { keyId: 'sKwCFuwnpxO8s6eJ94+1sMWGYpf66e8ivqjDi8QLcWA=' },
      publicKey: {
        rawBytes:
          'MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAERHIK1XvohYEBeow961VwXHetkN2QbhbBOaNo5TMOIBSPaj4+GaNEMWaEYKH7Mm7ygpQcdBiRgoPmqovvd+X0XQ==',
        keyDetails: 'PKIX_ECDSA_P256_SHA_256',
        validFor: { start: '2020-01-01T00:00:00Z' },
      },
    },
  ],
})

/**
 * Stands in for countersign.yaml, so that a good policy shows no error for want of one. Only for
 * callers that verify no signature, so that none of these values reaches a verdict.
 */
export const STAND_IN_SETTINGS: LoadOptions = {
  kmsRegion: 'us-east-1',
  kmsVault: { address: 'https://vault.invalid' },
  trustedRoot: () => TRUSTED_ROOT,
}
