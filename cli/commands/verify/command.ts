import type { Command, ParseOptionsResult } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { formatOption, listErrors, print } from '#cli/common/output/print.ts'
import { PlainHttpCommand, plainHttpOption } from '#cli/common/plain-http.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { RenamedOption } from '#cli/common/renamed-option.ts'
import type { ReportNote } from '#cli/config/policy-files.ts'
import { apiHost, parseReference } from '#shared/image/reference.ts'
import { advisePattern } from '#shared/policy/analysis/identity-wildcards.ts'
import { expiryNote } from '#shared/signature/sigstore/attestor.ts'
import type { Attestor } from '#shared/signature/types.ts'
import { openClients } from './clients.ts'
import { type Demands, findDemands } from './demands.ts'
import { examineImage } from './examine.ts'
import { defined, loadSettings, type SettingOptions, type Settings } from './settings.ts'
import { namesSigner, toAttestor, withSignerOptions } from './signer-options.ts'
import { formatReport } from './text.ts'

interface VerifyOptions extends SettingOptions {
  attestor?: string
  any?: true
  plainHttp?: string[]
  output: Format
}

/** The text that each extra value of a variadic option must contain. */
const LISTS = { '-a': '=', '--annotation': '=', '--annotations': '=', '--kms-endpoint': '://' }

/**
 * `countersign verify IMAGE`: verifies an image against a policy's attestors or a single signer.
 */
export function verifyCommand(cli: Cli): Command {
  const command = new ListsEndCommand('verify', LISTS)
    .description(
      "Verify an image against a policy's attestors and explain the result of each signature and attestation.",
    )
    .argument('<image>', 'image reference, by tag or digest')
    .addOption(
      new RenamedOption(
        '-p, --policies <path>',
        "policy document or folder to verify against (default: the config's policies)",
        { from: '--policy' },
      ),
    )
  return withSignerOptions(command)
    .addOption(
      configOption(
        // A policy or signer that is named means the same in every folder.
        (options) => (options.policy === undefined && !namesSigner(options) ? 'optional' : 'named'),
        'the config with registries, credentials, trusted roots and key services; not searched for with --policies or a signer',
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
        verify(cli.io, image, options),
      ),
    )
}

async function verify(io: Io, image: string, options: VerifyOptions): Promise<ExitCode> {
  const reference = parseReference(image)
  const settings = await loadSettings(options, io.env)
  const warn = (note: string) => io.err(`countersign verify: ${note}\n`)
  const demands = await chosenDemands(image, options, settings, { env: io.env, warn })
  io.err(listErrors(settings.notes()))
  const attestors = demands.checks.map(({ attestor }) => attestor)
  for (const note of new Set(attestors.flatMap(notesOn))) warn(note)
  const missing = new Map<string, string>()
  const live = await openClients(reference, attestors, {
    settings,
    plainHttp: options.plainHttp,
    env: io.env,
    signal: io.signal,
    warn,
    onMissingLogin: (host, why) => missing.set(host, why),
  })
  const { error, ...report } = await examineImage(reference, demands, {
    live,
    any: options.any === true,
    signal: io.signal,
    warn,
  })
  const why = error?.code === 'REGISTRY_UNAUTHORIZED' && missing.get(apiHost(reference))
  if (why) report.reason = `${error.message} (${why})`
  print(io, options.output, report, () => formatReport(io, report, error))
  return report.verdict === 'verified' ? 0 : 1
}

async function chosenDemands(
  image: string,
  options: VerifyOptions,
  { kms, policies: loading, folder }: Settings,
  { env, warn }: { env: Io['env']; warn(note: string): void },
): Promise<Demands> {
  const attestor = await toAttestor(options, kms, loading, env)
  if (options.policy === undefined && attestor !== undefined) {
    return { checks: [{ attestor }], validations: [] }
  }
  const where = options.policy ?? folder
  if (where === undefined || attestor !== undefined) {
    const reason =
      'give either --policies or a signer: --key, --certificate-identity or --certificate'
    throw new CommandError(reason)
  }
  // Admission does not read the variable, and this verdict has to be the same.
  if (env.COSIGN_REPOSITORY)
    warn('COSIGN_REPOSITORY is ignored with a policy, which names that repository in cosign.source')
  const settings = {
    ...loading,
    kmsEndpoints: kms.endpoints ?? [],
    ...defined({ kmsRegion: kms.region, kmsVault: kms.vault }),
  }
  const tell: ReportNote = ({ file, message }) => warn(`${file} ${message}`)
  const { policies, warnings } = await loadPolicyFolder(where, settings, tell)
  // Warnings without a line are about files that bring no policy. The others are for `lint`.
  for (const note of warnings) if (note.line === 0) tell(note)
  return findDemands(policies, { image, where, attestor: options.attestor, warn })
}

/** Warns about attestor settings that are easy to misread. */
function notesOn(attestor: Attestor): string[] {
  const identities = attestor.kind === 'cosign-keyless' ? attestor.identities : []
  const starred = identities
    .flatMap(({ subject = '', issuer = '' }) => [subject, issuer])
    .filter((text) => text.includes('*'))
    .map(
      (text) =>
        `${text} is compared exactly, so its * is not a wildcard; use a regular expression${advisePattern(text)}`,
    )
  const notes = [...starred, expiryNote(attestor, Date.now()) ?? []].flat()
  return notes.map((note) => `attestor ${attestor.name}: ${note}`)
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

Exit codes: 0 verified, 1 rejected or inconclusive, 2 bad input.

Examples:
  $ countersign verify registry.example.com/shop/api:1.4.2 --config infra/countersign.yaml
  $ countersign verify registry.example.com/shop/api:1.4.2 --key cosign.pub
  $ countersign verify registry.example.com/shop/api:1.4.2 \\
      --certificate-identity https://ci.example.com/shop/release.yml@refs/heads/main \\
      --certificate-oidc-issuer https://token.actions.githubusercontent.com
  $ countersign verify registry.example.com/shop/api:1.4.2 --certificate-chain ca.pem --annotation stage=ci
  $ countersign verify registry.example.com/shop/api:1.4.2 --key awskms:///alias/release --region eu-central-1
  $ VAULT_TOKEN=… countersign verify registry.example.com/shop/api:1.4.2 --key hashivault://release --vault-address https://vault.example.com:8200
  $ countersign verify localhost:5000/api:dev --plain-http --policies p.yaml --attestor release --output json
`

/**
 * A command whose options with several values end at the first word that cannot be one, so that
 * `-a stage=prod IMAGE` leaves the image alone. `marks` has what such a value contains, by flag.
 */
class ListsEndCommand extends PlainHttpCommand {
  readonly #marks: ReadonlyMap<string, string>

  constructor(name: string, marks: Readonly<Record<string, string>>) {
    super(name)
    this.#marks = new Map(Object.entries(marks))
  }

  override parseOptions(args: string[]): ParseOptionsResult {
    const operands: string[] = []
    const rest: string[] = []
    let mark: string | undefined
    for (const [index, word] of args.entries()) {
      // The first value is the option's whatever it is, so that a wrong one is reported as such.
      const isFirst = this.#marks.has(args[index - 1] ?? '')
      if (word.startsWith('-')) mark = this.#marks.get(word)
      const isOperand =
        mark !== undefined && !isFirst && !word.startsWith('-') && !word.includes(mark)
      ;(isOperand ? operands : rest).push(word)
    }
    return super.parseOptions([...operands, ...rest])
  }
}
