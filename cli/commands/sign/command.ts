import type { Command } from 'commander'
import { repeatable } from '#cli/common/flags.ts'
import type { Cli } from '#cli/common/io.ts'
import { PlainHttpCommand } from '#cli/common/plain-http.ts'
import { type SigningOptions, withSigningOptions } from './options.ts'

interface SignOptions extends SigningOptions {
  annotation?: string[]
  force?: true
}

interface AttestOptions extends SigningOptions {
  type: string
  predicate: string
}

export function signCommand(cli: Cli): Command {
  const command = new PlainHttpCommand('sign')
    .description('Sign images with a key or keyless, in the formats of cosign.')
    .argument('<image...>', 'image references; a digest is safer than a tag, which can move')
    .addOption(repeatable('-a, --annotation <key=value>', 'add this annotation to what is signed'))
    .option('--force', 'sign even if the image is already signed with this key')
  return withSigningOptions(command)
    .addHelpText('after', `${HELP}${SIGN_EXAMPLES}`)
    .action(
      cli.action('sign', async (images: string[], options: SignOptions) => {
        const { signImages, createSignatureClaim } = await import('./run.ts')
        return signImages(cli.io, images, withConfigSource(options, command), async () =>
          createSignatureClaim(options),
        )
      }),
    )
}

export function attestCommand(cli: Cli): Command {
  const command = new PlainHttpCommand('attest')
    .description('Sign a statement about images, such as an SBOM, provenance or a scan.')
    .argument('<image...>', 'image references; a digest is safer than a tag, which can move')
    .requiredOption('--predicate <file>', 'the predicate of the statement; - is standard input')
    .requiredOption(
      '--type <type>',
      "a predicate type, or cosign's name for one, such as slsaprovenance1, cyclonedx, spdxjson, vuln, openvex or custom",
    )
  return withSigningOptions(command)
    .addHelpText('after', `${HELP}${ATTEST_EXAMPLES}`)
    .action(
      cli.action('attest', async (images: string[], options: AttestOptions) => {
        const { signImages, createAttestationClaim } = await import('./run.ts')
        return signImages(cli.io, images, withConfigSource(options, command), () =>
          createAttestationClaim(cli.io, options),
        )
      }),
    )
}

function withConfigSource<T extends SigningOptions>(options: T, command: Command): T {
  return { ...options, isNearestConfig: command.getOptionValueSource('config') === 'default' }
}

const HELP = `
With --key, only the registry gets the signature, unless you ask for a log or name a service.
Without --key, Sigstore's public instance records your identity permanently, after you confirm.
Registry credentials come from Docker. Each image is printed as repository@digest.
Exit codes: 0 done, 1 you declined to publish, 2 bad input, or a registry or service failed.
`

const SIGN_EXAMPLES = `
Examples:
  $ countersign sign registry.example.com/shop/api:1.4.2 --key awskms:///alias/release
  $ countersign sign registry.example.com/shop/api:1.4.2 --key cosign.key --recursive -a stage=prod
  $ countersign sign registry.example.com/shop/api:1.4.2 --yes
  $ countersign sign registry.example.com/shop/api:1.4.2 --signing-config signing_config.json
`

const ATTEST_EXAMPLES = `
Examples:
  $ countersign attest registry.example.com/shop/api:1.4.2 --key cosign.key --type cyclonedx --predicate sbom.json
  $ countersign attest registry.example.com/shop/api:1.4.2 --yes --type https://example.com/review/v1 --predicate -
`
