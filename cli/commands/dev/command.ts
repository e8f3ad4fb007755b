import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { type DeploymentFiles, readDeployment } from '#cli/common/deployment.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { listen, parseHost, parsePort } from '#cli/common/listen.ts'
import { hashToken } from '#cli/common/logins/token.ts'
import { listWarnings, printError } from '#cli/common/output/print.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { DiskWatch } from '#cli/common/watch.ts'
import { createJsonLog } from '#functions/adapters/log.ts'
import { createApp } from '#functions/app.ts'
import {
  type App,
  type Bindings,
  type Reply,
  type RequestLike,
  textReply,
} from '#functions/middleware/http.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { joinPolicies } from '#shared/listing.ts'
import {
  type CompiledPolicy,
  getPhases,
  POLICY_SCOPES,
  type PolicyScope,
  policyKey,
  policyKeys,
} from '#shared/policy/types.ts'
import type { LogPort } from '#shared/ports.ts'
import { type DevIdentity, loadIdentity } from './identity.ts'
import { createDevLog } from './log.ts'
import { listAuditNotes } from './notes.ts'

interface DevOptions {
  config: string
  port: string
  listen?: string
  host?: string[]
  state: string
  output: 'text' | 'json'
}

/** Host names of the local machine, including the one that its containers use. */
const HOSTS = ['localhost', '127.0.0.1', '::1', 'host.docker.internal']
const LOOPBACK = '127.0.0.1'
const ONLY_LOCAL =
  'Only this machine can connect. For a cluster in a container or a VM, pass --listen with an address that it can reach.'
const SEAL_SECRET = 'COUNTERSIGN_DEV_SEAL'

/** `countersign dev` serves the webhooks over TLS and reloads the policies when they change. */
export function devCommand(cli: Cli): Command {
  return new Command('dev')
    .description('Serve the webhooks over HTTPS on this machine and reload policies on change.')
    .addOption(configOption('required'))
    .option('--port <number>', 'port to listen on', '8443')
    .option(
      '--listen <address>',
      `address to listen on, or 0.0.0.0 for every interface (default: ${LOOPBACK})`,
    )
    .option('--host <name...>', 'additional host names and IP addresses for the certificate')
    .option('--state <folder>', 'folder for the certificate and token', '.countersign')
    .addOption(
      new Option('-o, --output <format>', 'output format; countersign report reads the json log')
        .choices(['text', 'json'])
        .default('text'),
    )
    .addHelpText('after', HELP)
    .action(cli.action('dev', (options: DevOptions) => dev(cli.io, options)))
}

async function dev(terminal: Io, options: DevOptions): Promise<ExitCode> {
  terminal.runUntilStopped()
  // With JSON, standard output carries only the log.
  const isJson = options.output === 'json'
  const io = isJson ? { ...terminal, out: terminal.err } : terminal
  const log = isJson ? createJsonLog((line) => terminal.out(`${line}\n`)) : undefined
  const port = parsePort('--port', options.port)
  const host = parseHost('--listen', options.listen) ?? LOOPBACK
  // The printed URLs use the listen address, so the certificate must include it.
  const bound = ['0.0.0.0', '::', ...HOSTS].includes(host) ? [] : [host]
  const files = await readDeployment(options.config)
  const identity = await loadIdentity(options.state, [...HOSTS, ...bound, ...(options.host ?? [])])
  const server = new DevServer(io, identity, log)
  await server.use(files)
  const { certificates } = identity
  const listening = await listen(
    { app: server, tls: certificates, host, port },
    { host: '--listen', port: '--port' },
  )
  const [name = 'localhost'] = bound
  const origin = `https://${name.includes(':') ? `[${name}]` : name}:${listening.port}`
  if (options.listen === undefined) io.out(`${io.colors.dim(ONLY_LOCAL)}\n`)
  io.out(formatBanner(io, files, identity, origin))
  const watched = [options.config, ...files.trustedRoots, files.policies]
  try {
    await watchFiles(watched, () => server.reload(options.config), io.signal)
  } finally {
    await listening.close()
  }
  return 0
}

/** Calls `onChange`, never concurrently, when one of the paths changes. Ends on abort. */
async function watchFiles(paths: string[], onChange: () => Promise<void>, signal: AbortSignal) {
  for (let hasChanged = false; !signal.aborted; hasChanged = true) {
    const watch = new DiskWatch()
    try {
      for (const each of paths) watch.tree(each, () => true)
      if (hasChanged) await onChange()
      await watch.changed(signal)
    } finally {
      watch.close()
    }
  }
}

/** Forwards requests to the most recent deployment that loaded successfully. */
class DevServer implements App {
  readonly #io: Io
  readonly #identity: DevIdentity
  readonly #env: Readonly<Record<string, unknown>>
  /** If set, this replaces the text log. */
  readonly #log: LogPort | undefined
  #app: App | undefined

  constructor(io: Io, identity: DevIdentity, log: LogPort | undefined) {
    this.#io = io
    this.#identity = identity
    this.#log = log
    this.#env = { ...io.env, [SEAL_SECRET]: toBase64(crypto.getRandomValues(new Uint8Array(32))) }
  }

  fetch(request: RequestLike, bindings: Bindings): Promise<Reply> {
    return this.#app?.fetch(request, bindings) ?? Promise.resolve(textReply(503, ''))
  }

  async use({ deployment, warnings }: DeploymentFiles): Promise<void> {
    const devSettings = selectServed(deployment.config)
    const config = await toDevConfig(devSettings, this.#identity.token)
    const local: Deployment = await createDeployment(
      config,
      deployment.policies,
      deployment.background,
    )
    const platform = serverPlatform(this.#env, this.#log ?? createDevLog(this.#io, local))
    const app = createApp(local, platform, ALL_PHASES)
    this.#app = { fetch: (request, bindings) => app.fetch(request, { ...bindings, devSettings }) }
    this.#io.err(listWarnings(warnings))
  }

  /** Reloads from disk; on error, keeps serving the last good deployment. */
  async reload(config: string): Promise<void> {
    try {
      const files = await readDeployment(config)
      await this.use(files)
      const names = joinPolicies(policyKeys(files.deployment.policies))
      this.#io.out(this.#io.colors.green(`reloaded: ${names || 'no policy'}\n`))
      for (const note of listAuditNotes(files.deployment))
        this.#io.out(`${this.#io.colors.yellow(note)}\n`)
    } catch (thrown) {
      printError(this.#io, 'reload failed, keeping the previous policies', thrown)
    }
  }
}

/**
 * The settings that `dev` serves. Its reviews do not come from the configured clusters, so it writes
 * no Events to them and reads none of their pull secrets. Its policies are those being edited on
 * disk, not those of a policy bundle.
 */
function selectServed({ policyBundle: _, ...config }: Config): Config {
  const clusters = config.clusters.map(({ events: _, pullSecrets: _login, ...cluster }) => cluster)
  return { ...config, clusters }
}

/**
 * Adds the development token to every cluster and switches to a per-process sealing key, so that
 * development seals are invalid in production and need no KMS.
 */
async function toDevConfig(config: Config, token: string): Promise<Config> {
  const hash = await hashToken(token)
  const clusters = config.clusters.map((each) => ({ ...each, tokens: [...each.tokens, hash] }))
  const key = { kind: 'secrets', secrets: [{ id: 'dev', env: SEAL_SECRET }] } as const
  return { ...config, clusters, outcomes: { ...config.outcomes, key } }
}

function formatBanner(
  io: Io,
  files: DeploymentFiles,
  identity: DevIdentity,
  origin: string,
): string {
  const { bold, dim } = io.colors
  const { clusters } = files.deployment.config
  const names = joinPolicies(policyKeys(files.deployment.policies)) || 'none'
  const urls = clusters.flatMap(({ name, policies, imageReview }) => {
    const base = `${origin}/v1/${name}/${identity.token}`
    const granted = files.deployment.policies.filter(
      (policy) => policies?.includes(policyKey(policy)) ?? true,
    )
    const lines = listScopes(granted).flatMap((scope) =>
      getPhases(scope).map((phase) => `  ${phase.padEnd(10)}${base}/${scope}/${phase}`),
    )
    const reviews = imageReview === undefined ? [] : [`  images    ${base}/image-review`]
    return [bold(`cluster ${name}`), ...lines, ...reviews]
  })
  return [
    `policies  ${names} ${dim(`(${files.policies}, reloaded on change)`)}`,
    ...listAuditNotes(files.deployment).map(io.colors.yellow),
    ...urls,
    `${bold('caBundle')} ${dim(`(also as PEM in ${identity.caFile})`)}`,
    toBase64(utf8(identity.certificates.ca)),
    dim('Seals use a temporary key. Stop with Ctrl-C.'),
    '',
  ].join('\n')
}

/** The scopes of these policies. `ivpol` is left out only if all of them are of other kinds. */
function listScopes(policies: readonly CompiledPolicy[]): PolicyScope[] {
  const used = new Set(policies.map(({ kind }) => POLICY_SCOPES[kind]))
  if (used.size === 0 || used.has('nivpol')) used.add('ivpol')
  return Object.values(POLICY_SCOPES).filter((scope) => used.has(scope))
}

const HELP = `
In addition to its own tokens, every cluster accepts the token that dev prints. That token and the
certificate are kept in --state, so they survive a restart. If a changed policy or config is
invalid, dev prints the errors and keeps serving the previous version.

Examples:
  $ countersign dev
  $ countersign dev --listen 192.168.1.20
  $ countersign dev --config infra/countersign.yaml --port 9443 --listen 0.0.0.0 --host laptop.test
`
