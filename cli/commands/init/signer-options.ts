import { InvalidArgumentError, Option } from 'commander'

const KEYLESS_OPTIONS = [
  'certificateIdentity',
  'certificateIdentityRegexp',
  'certificateOidcIssuer',
]

/** The options that name the key or identity which already signs the team's images. */
export const SIGNER_OPTIONS = ['publicKey', ...KEYLESS_OPTIONS]

/** Commander would keep only the last value, and the policy would then deny the other signer's images. */
function refuseSecondValue(value: string, earlier: string | undefined): string {
  if (earlier === undefined) return value
  throw new InvalidArgumentError(
    'Give one signer only. To trust more, add attestors to the policy afterwards.',
  )
}

/** These options are named as in `cosign verify`, except for the key. */
export function createSignerOptions(): Option[] {
  return [
    new Option(
      '--public-key <file|reference>',
      'trust your own cosign key: a PEM public key, or an awskms:// reference',
    ).conflicts(KEYLESS_OPTIONS),
    new Option(
      '--certificate-identity <name>',
      'keyless: trust this identity, such as a GitHub workflow, matched exactly',
    ).conflicts('certificateIdentityRegexp'),
    new Option(
      '--certificate-identity-regexp <regexp>',
      'keyless: trust the identities that match this RE2 pattern, written as ^…$',
    ),
    new Option('--certificate-oidc-issuer <url>', 'keyless: the OIDC issuer, matched exactly'),
  ].map((option) => option.argParser(refuseSecondValue))
}
