import { type Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { repeatable } from '#cli/common/flags.ts'
import type { Format } from '#cli/common/io.ts'
import { formatOption } from '#cli/common/output/print.ts'
import { plainHttpOption } from '#cli/common/plain-http.ts'

/** The options that select the Sigstore services. */
export interface ServiceOptions {
  tlogUpload?: boolean
  signingConfig?: string
  fulcioUrl?: string
  rekorUrl?: string
  rekorVersion?: '1' | '2'
  timestampServerUrl?: string
  mirror?: string
  root?: string
  trustedRoot?: string
  yes?: true
}

/** The options for the identity of keyless signing. */
export interface IdentityOptions {
  identityTokenFile?: string
  browser?: true
  oidcIssuer?: string
  oidcClientId?: string
  oidcClientSecretFile?: string
  oidcRedirectUrl?: string
}

export interface KeyOptions {
  key?: string
  passwordFile?: string
  region?: string
  kmsEndpoint?: string[]
}

export interface SigningOptions extends ServiceOptions, IdentityOptions, KeyOptions {
  layout: 'bundle' | 'tag'
  recursive?: true
  signatureRepository?: string
  config?: string
  /** The config was found by searching, and not named by the user. */
  isNearestConfig?: boolean
  plainHttp?: string[]
  tokenHost?: string[]
  /** These options exist only so that they can be rejected with a hint. */
  password?: string
  identityToken?: string
  output: Format
}

const URLS = ['fulcioUrl', 'rekorUrl', 'timestampServerUrl']

/** The command with these options added. Where cosign has the same option, it has the same name. */
export function withSigningOptions(command: Command): Command {
  const keyless = (flags: string, description: string) =>
    new Option(flags, description).conflicts('key')
  const options = [
    new Option(
      '--layout <layout>',
      'store a Sigstore bundle as cosign 3 does, or a tag as cosign 2 does',
    )
      .choices(['bundle', 'tag'])
      .default('bundle'),
    new Option('-r, --recursive', 'also sign every image of an index'),
    new Option(
      '--signature-repository <name>',
      "push to this repository instead of the image's (default: $COSIGN_REPOSITORY)",
    ),
    plainHttpOption(),
    configOption('optional', 'the config for registries.plainHttp and noReferrersApi'),
    repeatable('--token-host <host>', "another host that may receive the registry's credentials"),
    formatOption(),
    // These are rejected with a message that names the alternative.
    new Option('--password <secret>').hideHelp(),
    new Option('--identity-token <secret>').hideHelp(),
  ]
  const key = [
    new Option(
      '--key <file|reference>',
      'a PEM or cosign key file, env://NAME, or {aws,azure,gcp}kms://…',
    ),
    new Option(
      '--password-file <file>',
      'password of the key; - is standard input (default: $COSIGN_PASSWORD, or a prompt)',
    ),
    new Option('--region <name>', 'KMS region of a reference without one (default: as in AWS CLI)'),
    repeatable('--kms-endpoint <url>', 'the endpoint in the reference, if it is not HTTPS'),
  ]
  const identity = [
    keyless(
      '--identity-token-file <file>',
      'an OIDC token; - is standard input (default: $SIGSTORE_ID_TOKEN, GitHub Actions, a browser)',
    ),
    keyless('--browser', 'log in with a browser, also without a terminal').conflicts(
      'identityTokenFile',
    ),
    keyless('--oidc-issuer <url>', 'where the browser logs in (default: that of the instance)'),
    keyless('--oidc-client-id <id>', 'the client at that issuer (default: sigstore)'),
    keyless('--oidc-client-secret-file <file>', 'the OIDC client secret, if any'),
    keyless(
      '--oidc-redirect-url <url>',
      'the loopback redirect URL (default: any free port of localhost)',
    ),
  ]
  const services = [
    new Option('--tlog-upload', 'record the signature in a log (default for keyless only)'),
    new Option('--no-tlog-upload', 'do not record the signature in a transparency log').conflicts(
      'rekorUrl',
    ),
    new Option('-y, --yes', "publish in Sigstore's public logs without asking"),
    new Option('--signing-config <file>', 'the services of a Sigstore instance').conflicts(URLS),
    new Option(
      '--mirror <url>',
      'the TUF repository of a Sigstore instance (default: $TUF_MIRROR, or public-good)',
    ).conflicts([...URLS, 'signingConfig']),
    new Option(
      '--root <file>',
      'the TUF root of that repository (default: $TUF_ROOT_JSON)',
    ).conflicts([...URLS, 'signingConfig']),
    keyless('--fulcio-url <url>', 'the Fulcio certificate authority'),
    new Option('--rekor-url <url>', 'the Rekor transparency log'),
    new Option('--timestamp-server-url <url>', 'the RFC 3161 timestamp authority'),
    new Option('--rekor-version <version>', 'API of --rekor-url (default: 1)').choices(['1', '2']),
    new Option(
      '--trusted-root <file>',
      'the trusted root to verify with before pushing (default: that of the TUF repository)',
    ),
  ]
  const groups = { 'Key:': key, 'Keyless:': identity, 'Sigstore services:': services }
  for (const option of options) command.addOption(option)
  for (const [heading, group] of Object.entries(groups)) {
    for (const option of group) command.addOption(option.helpGroup(heading))
  }
  return command
}
