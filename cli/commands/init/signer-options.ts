import { Command, InvalidArgumentError, Option, type ParseOptionsResult } from 'commander'

const KEYLESS_OPTIONS = [
  'certificateIdentity',
  'certificateIdentityRegexp',
  'certificateOidcIssuer',
]

/** The options that name the key or identity which already signs the team's images. */
export const SIGNER_OPTIONS = ['publicKey', ...KEYLESS_OPTIONS]

/** Matches the name of a key's file, or a reference to a key. */
const KEY = /\.(pub|pem|key)$|^[a-z]+:\/\//

/** Commander would keep only the last value, and the policy would then deny the other signer's images. */
function refuseSecondValue(value: string, earlier: string | undefined): string {
  if (earlier === undefined) return value
  throw new InvalidArgumentError(
    'Give one signer only. To trust more, add attestors to the policy afterwards.',
  )
}

/** The command `init`, whose options for a signer are named as in `cosign verify`, except for the key. */
export class InitCommand extends Command {
  addSignerOptions(): this {
    return this.addOption(
      new Option(
        '--public-key <file|reference>',
        'trust your own cosign key: a PEM public key, or an awskms:// reference',
      )
        .conflicts(KEYLESS_OPTIONS)
        .argParser(refuseSecondValue),
    )
      .addOption(
        new Option(
          '--certificate-identity <name>',
          'keyless: trust this identity, such as a GitHub workflow, matched exactly',
        )
          .conflicts('certificateIdentityRegexp')
          .argParser(refuseSecondValue),
      )
      .option(
        '--certificate-identity-regexp <regexp>',
        'keyless: trust the identities that match this RE2 pattern, written as ^…$',
        refuseSecondValue,
      )
      .option(
        '--certificate-oidc-issuer <url>',
        'keyless: the OIDC issuer, matched exactly',
        refuseSecondValue,
      )
  }

  /**
   * Refuses `--key KEY`, as cosign's users would type it. Here `--key` is an older name of the flag
   * `--local-key` and takes no value, so the key would be mistaken for the project's folder.
   */
  override parseOptions(args: string[]): ParseOptionsResult {
    const hasKey = args.some(
      (word, index) => word.startsWith('--key=') || (args[index - 1] === '--key' && KEY.test(word)),
    )
    if (hasKey)
      this.error('error: to trust your own key, give it with --public-key instead of --key')
    return super.parseOptions(args)
  }
}
