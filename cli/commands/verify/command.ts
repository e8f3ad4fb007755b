import type { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import { escapePlain } from '#cli/common/output/terminal.ts'
import { plainHttpOption } from '#cli/common/plain-http.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { formatNote, type ReportNote } from '#cli/config/policy-files.ts'
import { parseReference } from '#shared/image/reference.ts'
import { printable } from '#shared/text.ts'
import { VerifyCommand } from './arguments.ts'
import { type Demands, findDemands } from './demands.ts'
import { explainRejection, warnOfAttestors } from './hints.ts'
import { warnOfRepeats } from './line.ts'
import { checkPrintOptions, type PrintOptions, withPrintOptions } from './policy/options.ts'
import { type RunOptions, runChecks } from './run.ts'
import { defined, loadSettings, type SettingOptions, type Settings } from './settings.ts'
import { type LineSigner, readSigner, toCheck } from './signer.ts'
import { hasSignerFlags, isIdentity, withSignerOptions } from './signer-options.ts'
import { formatReport } from './text.ts'

interface VerifyOptions extends SettingOptions, RunOptions, PrintOptions {
  attestor?: string
  output: Format
}

const EITHER = 'give either --policies or a signer: --key, --certificate-identity or --certificate'

/**
 * `countersign verify IMAGE`: verifies an image against a policy's attestors or a single signer.
 */
export function verifyCommand(cli: Cli): Command {
  const command = new VerifyCommand('verify')
    .description(
      "Verify an image against a policy's attestors and explain the result of each signature and attestation.",
    )
    .argument('<image>', 'image reference, by tag or digest')
    .option(
      '-p, --policies <path>',
      "policy document or folder to verify against (default: the config's policies)",
    )
  return withPrintOptions(withSignerOptions(command))
    .addOption(
      configOption(
        // A policy or signer that is named means the same in every folder. A printed policy has to fit the project.
        (options) =>
          options.printPolicy ||
          options.addTo !== undefined ||
          (options.policies === undefined && !hasSignerFlags(options))
            ? 'optional'
            : 'named',
        'the config with registries, credentials, trusted roots and key services; not searched for with --policies, or a signer without --print-policy or --add-to',
      ),
    )
    .option('--attestor <name>', 'verify against this attestor only')
    .option('--any', 'succeed if any attestor verifies, even if the policy requires more')
    .addOption(plainHttpOption())
    .option('--region <name>', 'KMS region of references without one (default: $AWS_REGION)')
    .option('--kms-endpoint <url...>', 'endpoints that awskms:// references may name')
    .option('--vault-address <url>', 'Vault of hashivault:// keys (default: $VAULT_ADDR)')
    .option('--vault-mount <mount>', 'its transit engine (default: transit)')
    .option('--vault-namespace <name>', 'its namespace (default: $VAULT_NAMESPACE)')
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('verify', (image: string, options: VerifyOptions) =>
        verify(cli.io, image, options, command),
      ),
    )
}

async function verify(
  io: Io,
  image: string,
  options: VerifyOptions,
  command: VerifyCommand,
): Promise<ExitCode> {
  const hasFormat = command.getOptionValueSource('output') === 'cli'
  const reference = parseReference(image)
  checkPrintOptions(options, hasFormat ? options.output : undefined)
  const settings = await loadSettings(options, io.env)
  const warn = (note: string) => io.err(escapePlain(`countersign verify: ${printable(note)}\n`))
  const run = { io, settings, options, warn, line: command.line, flags: command.options }
  warnOfRepeats(run)
  if (options.policies !== undefined && hasSignerFlags(options)) throw new CommandError(EITHER)
  const signer = await readSigner(options, run)
  if (options.printPolicy || options.addTo !== undefined)
    return (await import('./policy/print.ts')).printPolicy(reference, signer, options, run)
  const demands = await chosenDemands(image, signer, options, settings, { env: io.env, warn })
  warnOfAttestors(demands.checks, run)
  const { error, ...report } = await runChecks(reference, demands, run)
  print(io, options.output, report, () => formatReport(io, report, error))
  await explainRejection(reference, signer, report, run)
  if (report.verdict === 'verified' && signer?.type !== undefined)
    warn('the attestation is by this signer. What it says about the image was not checked')
  // Many vendors end their keyless lines with `| jq`. The text stays, because scripts read it.
  if (isIdentity(options) && !hasFormat && io.isOutputPiped?.())
    warn('the report is text. If you pipe it into jq, add -o json')
  return report.verdict === 'verified' ? 0 : 1
}

async function chosenDemands(
  image: string,
  signer: LineSigner | undefined,
  options: VerifyOptions,
  { kms, policies: loading, folder }: Settings,
  { env, warn }: { env: Io['env']; warn(note: string): void },
): Promise<Demands> {
  if (signer !== undefined) return { checks: [await toCheck(signer, loading)], validations: [] }
  const where = options.policies ?? folder
  if (where === undefined) throw new CommandError(EITHER)
  // Admission does not read the variable, and this verdict has to be the same.
  if (env.COSIGN_REPOSITORY)
    warn('COSIGN_REPOSITORY is ignored with a policy, which names that repository in cosign.source')
  const settings = {
    ...loading,
    kmsEndpoints: kms.endpoints ?? [],
    ...defined({ kmsRegion: kms.region, kmsVault: kms.vault }),
  }
  const tell: ReportNote = (note) => warn(formatNote(note))
  const { policies, warnings } = await loadPolicyFolder(where, settings, tell)
  // Warnings without a line are about files that bring no policy. The others are for `lint`.
  for (const note of warnings) if (note.line === 0) tell(note)
  return findDemands(policies, { image, where, attestor: options.attestor, warn })
}

const HELP = `
In a folder, only the policies whose matchImageReferences match the image are used. Each attestor
is checked for what the policy's expressions require of it: a signature, attestations or both. The
validations decide which attestors must verify, as at admission. If a validation needs an admission
request, every attestor that it uses must verify.

Registry credentials come from the config, then from config.json in $DOCKER_CONFIG or ~/.docker.
If a variable of the config's login is not set, it is taken from secrets.env beside the config.
Policies that name no trusted root use Sigstore's public-good instance, from the config's trust list
or else the built-in copy. A key or a certificate alone proves who signed; with --trusted-root the
signature must also be in a transparency log.

A vendor's \`cosign verify\` line works with countersign in place of cosign. For jq, add -o json.
So does \`cosign verify-attestation\`, which is verify with --type (default there: custom).
Add --print-policy to get the policy that trusts that signer, and fits the nearest project.

Exit codes: 0 verified, 1 rejected or inconclusive, 2 bad input.

Examples:
  $ countersign verify registry.example.com/shop/api:1.4.2 --config infra/countersign.yaml
  $ countersign verify registry.example.com/shop/api:1.4.2 --key cosign.pub
  $ countersign verify quay.io/acme/operator:2.1 --key vendor.pub --print-policy --output-file policies/acme.yaml
  $ countersign verify quay.io/acme/agent:3.0 --key https://acme.example/cosign.pub --type slsaprovenance1
  $ countersign verify quay.io/acme/sdk:9.0 --notary-root root.crt --notary-identity 'CN=Release,O=Acme,ST=WA,C=US'
  $ countersign verify registry.example.com/shop/api:1.4.2 \\
      --certificate-identity https://ci.example.com/shop/release.yml@refs/heads/main \\
      --certificate-oidc-issuer https://token.actions.githubusercontent.com
  $ countersign verify registry.example.com/shop/api:1.4.2 --certificate-chain ca.pem --annotation stage=ci
  $ countersign verify registry.example.com/shop/api:1.4.2 --key awskms:///alias/release --region eu-central-1
  $ VAULT_TOKEN=… countersign verify registry.example.com/shop/api:1.4.2 --key hashivault://release --vault-address https://vault.example.com:8200
  $ countersign verify localhost:5000/api:dev --plain-http --policies p.yaml --attestor release --output json
`
