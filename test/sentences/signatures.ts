/** Why a signature or an attestation does not count. No code tells these reasons apart. */
export const SIGNATURE_SAYS = {
  unsigned: 'no signature found',
  wrongKey: (kind: string) => `signature does not match this ${kind} key`,
  otherImage: (found: string, expected: string) => `is for ${found}, expected ${expected}`,
  otherSubject: 'statement is for',
  otherAnnotation: (name: string, found: string, expected: string) =>
    `annotation "${name}" is ${found}, expected "${expected}"`,
  otherType: (found: string) => new RegExp(`not found, found \\["${found}"\\]`),
  unsignedReferrer: /no cosign signature/,
  prehashed: 'was made with Ed25519ph',
  useOtherKey: 'use an ECDSA or RSA key',
  unknownIssuer: (name: string) =>
    `its issuer ${name} is unknown: an intermediate certificate is missing`,
  expired: (time: string) =>
    `certificate expired at ${time}, and the signature has no trusted signing time`,
  onlyKeyIsChecked: (time: string) => `the certificate expired at ${time}`,
  onSubdomain: 'is on a subdomain of',
  olderVersion: (version: number) => `by version ${version} .+all-key-versions`,
  noEnabledVersion: 'matches no enabled version',
  tooLarge: (limit: number) => `the attestation has \\d+ bytes, over the limit of ${limit} MiB`,
}

/** What `sign` says. */
export const SIGN_SAYS = {
  askPassword: (file: string) => `Password of ${file}: `,
  wrongPassword: 'wrong password for',
  noSuchKey: 'no such key or alias',
  noRegion: 'has no region',
  fulcioRefuses: /Fulcio .*answered 400/,
  emailNotVerified: /Fulcio .*answered 400.*is not verified/,
  needsRekorV2: 'Rekor v2 needs --rekor-version 2',
  needsYes: 'use --yes',
  repositoryRefused: 'is refused',
}

/** The verdicts in the text of `verify`. */
export const VERIFY_SAYS = { inconclusive: 'could not tell' }
