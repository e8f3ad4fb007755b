import { createSecureContext } from 'node:tls'
import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { findCluster, loadDeployment, onStderr } from '#cli/common/deployment.ts'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { KUBECONFIG_OPTION } from '#cli/common/kubeconfig.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import { tryControllerLogin } from '#cli/common/status/controller-login.ts'
import { getCaFile, readCaBundle } from '#cli/common/webhooks/ca.ts'
import type { Diagnosis, DiagnosisStatus } from '#cli/common/webhooks/diagnosis.ts'
import { readToken, TOKEN_VARIABLE } from '#cli/common/webhooks/token.ts'
import { readText } from '#cli/files/read.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { fromBase64, fromUtf8 } from '#shared/bytes.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import { toImageReviewCluster } from '#shared/deployment/image-review-policies.ts'
import { counted } from '#shared/numbers.ts'
import { asksLabels, selectorKey } from '#shared/policy/selector.ts'
import { type CompiledPolicy, isImagePolicy } from '#shared/policy/types.ts'
import type { NamedPolicies } from '#shared/tools/fleet/inspect/functions/routes.ts'
import type { DeployedCluster } from '#shared/tools/fleet/inspect/wanted.ts'
import { pickTestImage } from '#shared/tools/fleet/test-image.ts'
import { selectPolicies } from '#shared/tools/webhook/cluster-options.ts'
import { describeApplied, loadAppliedWebhooks } from './applied.ts'
import { runChecks } from './checks.ts'
import { checkDigestMap } from './digest-map.ts'
import { checkLaterWebhooks } from './later-webhooks.ts'
import { diagnoseLogin } from './logins.ts'
import { checkManagers } from './managers.ts'
import { checkMirrors } from './mirrors.ts'
import { checkPullSecrets } from './pull-secrets.ts'
import { checkSecrets } from './secrets.ts'
import { findToken } from './token.ts'
import type { ProbeTarget } from './types.ts'

interface DoctorOptions {
  cluster: string
  config: string
  tokenFile?: string
  kubeconfig?: string
  endpoint?: string
  caBundle?: string
  bearerFile?: string
  clientCert?: string
  clientKey?: string
  applied?: string
  image?: string
  calls: string
  output: Format
}

export function doctorCommand(cli: Cli): Command {
  return new Command('doctor')
    .description(
      'Call the endpoint as the API server of a cluster would, and report what is wrong.',
    )
    .requiredOption('--cluster <name>', 'name of the cluster in the config')
    .addOption(configOption('required'))
    .option(
      '--token-file <file>',
      `the token of the cluster, - for standard input (default: $${TOKEN_VARIABLE}, that of its webhooks, or tokens/NAME.token)`,
    )
    .option(...KUBECONFIG_OPTION)
    .option('--endpoint <url>', 'call this URL instead of the endpoint in the config')
    .option('--ca-bundle <file>', 'PEM certificates to trust (default: those of the config)')
    .option('--bearer-file <file>', 'the bearer token, for clusters that require one')
    .option('--client-cert <file>', 'PEM client certificate, for clusters that require one')
    .option('--client-key <file>', 'PEM private key of --client-cert')
    .option('--applied <file>', 'the webhook configurations of the cluster, as kubectl prints them')
    .option('--image <image>', 'the image of the test Pod (default: one that the policies match)')
    .option('--calls <number>', 'how many calls to time', '5')
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(cli.action('doctor', (options: DoctorOptions) => run(cli.io, options)))
}

const MAX_CALLS = 100

async function run(io: Io, options: DoctorOptions): Promise<ExitCode> {
  const { target, subject, endpoint } = await toProbeTarget(io, options)
  const image = options.image ?? pickTestImage(target.policies)
  const { config } = target
  const controller = await tryControllerLogin(io, { config, file: options.config }, target.cluster)
  const diagnoses = [
    ...(await checkSecrets(config, target.cluster, io)),
    ...(await checkPullSecrets(config, target.cluster, io)),
    ...(controller ? [diagnoseLogin(controller)] : []),
    ...(await checkMirrors(config, options.image, io)),
    ...(await runChecks(target, image)),
    ...(await checkManagers(subject, target, options)),
    ...(await checkLaterWebhooks(io, options, target, image)),
    ...(await checkDigestMap(io, options, target)),
  ]
  const { name } = target.cluster
  const data = { cluster: name, endpoint, checks: diagnoses }
  print(io, options.output, data, () => formatDiagnoses(io, name, diagnoses))
  return diagnoses.some(({ status }) => status === 'fail') ? 1 : 0
}

/** Resolves the options to what is probed, and also returns the endpoint as it was given. */
async function toProbeTarget(
  io: Io,
  options: DoctorOptions,
): Promise<{ target: ProbeTarget; subject: DeployedCluster; endpoint: Config['endpoint'] }> {
  const calls = Number(options.calls)
  if (!Number.isInteger(calls) || calls < 1 || calls > MAX_CALLS) {
    throw new CommandError(`--calls: expected a number from 1 to ${MAX_CALLS}`)
  }
  const { deployment } = await loadDeployment(options.config, onStderr(io, 'doctor'))
  const { config } = deployment
  const cluster = findCluster(config, options.cluster, options.config)
  const subject = { deployment, cluster, hash: nodeHash }
  const given = await readToken(io, options.tokenFile)
  const { token, stored } =
    given === undefined
      ? await findToken(io, options, subject)
      : { token: given, stored: undefined }
  if (token === '') throw new CommandError(`${options.tokenFile} holds no token`)
  const caPath = getCaFile(options, cluster)
  const ca = caPath && (await readPem(caPath))
  const bearer = options.bearerFile && (await readBearer(options.bearerFile))
  const client = await readClientIdentity(options)
  const endpoint = options.endpoint ?? getClusterEndpoint(config, cluster)
  const { policySet, names } = getClusterPolicies(deployment, cluster, nodeHash)
  const own = selectPolicies(deployment, cluster, nodeHash)
  const target = {
    config,
    cluster,
    endpoints: expandEndpoint(endpoint),
    token: encodeURIComponent(token),
    stored,
    env: io.env,
    ...(bearer && { bearer }),
    ...(client && { client }),
    ...(ca && { ca }),
    policySet,
    names,
    policies: own,
    groups: groupBySelector(cluster, own.filter(isImagePolicy)),
    applied:
      options.applied === undefined
        ? stored && (await describeApplied(stored.own, deployment, cluster))
        : await loadAppliedWebhooks(options.applied, deployment, cluster),
    reviewedPolicySet: getClusterPolicies(deployment, toImageReviewCluster(cluster), nodeHash)
      .policySet,
    isImageNamed: options.image !== undefined,
    calls,
    now: Date.now,
    signal: io.signal,
  }
  return { target, subject, endpoint }
}

async function readPem(file: string): Promise<string> {
  const { base64 } = await readCaBundle(file, Date.now())
  return fromUtf8(fromBase64(base64) ?? new Uint8Array())
}

async function readClientIdentity({
  clientCert,
  clientKey,
}: DoctorOptions): Promise<ProbeTarget['client']> {
  if (clientCert === undefined && clientKey === undefined) return undefined
  if (clientCert === undefined || clientKey === undefined) {
    throw new CommandError('--client-cert and --client-key must be used together')
  }
  const client = { cert: await readTrimmed(clientCert), key: await readTrimmed(clientKey) }
  try {
    createSecureContext(client)
    return client
  } catch (cause) {
    // Node's error message could quote the key.
    const message = '--client-cert and --client-key must be a PEM certificate and its private key'
    throw new CommandError(message, { cause })
  }
}

/** Reads a bearer token. Throws `CommandError` unless it is valid in an HTTP header. */
async function readBearer(file: string): Promise<string> {
  const bearer = await readTrimmed(file)
  if (/^[\x21-\x7e]+$/.test(bearer)) return bearer
  throw new CommandError(
    `${file}: a bearer token must not contain spaces, line breaks or non-ASCII characters`,
  )
}

async function readTrimmed(file: string): Promise<string> {
  return (await readText(file, 'CONFIG_INVALID')).text.trim()
}

const HELP = `
For each host of endpoint it checks the API server's URL rules, DNS, the TLS chain and its expiry,
HTTP, health, authentication, both phases with a dry run of a Pod, the deployed policies against
these files, latency against the timeouts, the clock, the body size limit, and an ImageReview if the
cluster has imageReview. It changes nothing. The token is sent only to a host with a trusted
certificate. It cannot test whether the control plane may call out, which \`countersign status\` does.

Without a token, it reads the one in the cluster's webhooks, through the kubeconfig as sync does.
It then checks those webhooks as if --applied had named them. If it cannot read them, it takes
tokens/NAME.token. With a token, it needs no access to the cluster.

The Pod runs --image, or else an image in the first registry that matchImageReferences names. If
there is neither, it has no image, and the functions call no registry. The check fails if a policy
ends in an error, for example because a registry or key service refuses the functions, even under
Audit and in audit mode. Doctor warns if a policy rejects --image, or if no policy checks it.

With ValidatingPolicies, "routes" fails unless their paths reach the validate function.

The functions try their logins to the cluster and to Vault, and doctor tries the controller's login
if it has that token. It warns a week before a token expires.

If the config has secrets, it reads those of this cluster with your AWS credentials. One that is
missing or malformed fails the check. It warns if you may not read one.

With registries.mirrors, it asks each mirror of --image for that image, from this machine and with
the config's logins. It warns if a mirror fails or lacks the image.

Where other policies are deployed, "names" says whether the webhooks of these files can be applied.
With --applied, "applied" says whether the functions accept those webhooks, and warns of stale ones.

With --applied, "coverage" fails if the applied webhooks match fewer requests than those that
\`countersign webhooks\` generates now (by rules, selectors, matchPolicy or match conditions). It
warns if a webhook fails open, has a shorter timeout, or is not reinvoked. If Flux or Argo CD
applies the webhooks, "managers" warns if sync manages them too, and names the entries that the tool
cannot remove. For that, kubectl needs --show-managed-fields.

Exit codes: 0 no check failed (there may be warnings), 1 a check failed, 2 bad input.

Examples:
  $ countersign doctor --cluster prod-eu
  $ countersign doctor --cluster prod-eu --token-file tokens/prod-eu.token
  $ countersign doctor --cluster prod-eu --applied applied.yaml
  $ countersign doctor --cluster prod-eu --endpoint https://localhost:8443 --ca-bundle .countersign/ca.pem --token-file -
`

/**
 * Groups the policies that must be called separately, as their webhooks are. Without cluster
 * access, a policy with a namespace label selector is evaluated only at a URL whose policies all
 * share that selector. Empty if one URL covers every policy.
 */
function groupBySelector(
  { api }: ClusterConfig,
  policies: readonly CompiledPolicy[],
): NamedPolicies[] {
  if (api !== undefined) return []
  const plain = new Set<string>()
  const bySelector = new Map<string, Set<string>>()
  for (const { name, namespace, matchConstraints } of policies) {
    if (namespace !== undefined) continue
    const { namespaceSelector = {} } = matchConstraints
    if (asksLabels(namespaceSelector)) {
      const key = selectorKey(namespaceSelector)
      bySelector.set(key, (bySelector.get(key) ?? new Set<string>()).add(name))
    } else plain.add(name)
  }
  if (bySelector.size === 0) return []
  return [plain, ...bySelector.values()]
    .filter(({ size }) => size > 0)
    .map((names) => ({ scope: 'ivpol', names: [...names] }))
}

const MARKS: Readonly<Record<DiagnosisStatus, string>> = {
  ok: 'ok',
  warn: 'warn',
  fail: 'FAIL',
  skip: 'skip',
}

const NAME_CHARS = 8

function formatDiagnoses(io: Io, cluster: string, diagnoses: readonly Diagnosis[]): string {
  const { green, yellow, red, dim, bold } = io.colors
  const paint = { ok: green, warn: yellow, fail: red, skip: dim }
  const wide = Math.max(NAME_CHARS, ...diagnoses.map(({ check }) => check.length))
  const lines = diagnoses.flatMap(({ check, status, found, fix }) => [
    `${paint[status](MARKS[status].padEnd(4))}  ${check.padEnd(wide)}  ${found}`,
    ...(fix === undefined ? [] : [`${' '.repeat(wide + 8)}${dim('→')} ${fix}`]),
  ])
  return `${lines.join('\n')}\n${bold(verdict(cluster, diagnoses))}\n`
}

function verdict(cluster: string, diagnoses: readonly Diagnosis[]): string {
  const count = (status: DiagnosisStatus) =>
    diagnoses.filter((each) => each.status === status).length
  const [failed, warned] = [count('fail'), count('warn')]
  if (failed > 0) return `${cluster}: ${failed} of ${diagnoses.length} checks failed`
  return warned > 0
    ? `${cluster}: no checks failed, ${counted(warned, 'warning')}`
    : `${cluster}: all checks passed`
}
