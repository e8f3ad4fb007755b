import path from 'node:path'
import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { type DeploymentFiles, readDeployment } from '#cli/common/deployment.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { hostOf, listen, portOf } from '#cli/common/listen.ts'
import { listErrors, printError } from '#cli/common/output.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { hashOf } from '#cli/common/token.ts'
import { jsonLog } from '#functions/adapters/log.ts'
import { createApp } from '#functions/app.ts'
import type { Config } from '#functions/deployment/config.ts'
import { createDeployment } from '#functions/deployment/create.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import {
  type App,
  type Bindings,
  type Reply,
  type RequestLike,
  textReply,
} from '#functions/middleware/http.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import { policyKey, policyKeys } from '#shared/policy/types.ts'
import type { LogPort } from '#shared/ports.ts'
import { type DevIdentity, devIdentity } from './identity.ts'
import { devLog } from './log.ts'
import { auditNotes } from './notes.ts'
import { watchFiles } from './watch.ts'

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
const SEAL_SECRET = 'COUNTERSIGN_DEV_SEAL'

/** `countersign dev`: both functions over TLS on this machine, with the policies as they are on disk. */
export function devCommand(cli: Cli): Command {
  return new Command('dev')
    .description('Serve both functions over HTTPS on this machine and reload policies on change.')
    .addOption(configOption('required'))
    .option('--port <number>', 'port to listen on', '8443')
    .option(
      '--listen <address>',
      'address to listen on, such as 127.0.0.1 (default: every interface)',
    )
    .option('--host <name...>', 'more names and addresses for the certificate')
    .option('--state <folder>', 'where the certificate and token are kept', '.countersign')
    .addOption(
      new Option('-o, --output <format>', "json is the functions' own log, for countersign report")
        .choices(['text', 'json'])
        .default('text'),
    )
    .addHelpText('after', HELP)
    .action(cli.action('dev', (options: DevOptions) => dev(cli.io, options)))
}

async function dev(terminal: Io, options: DevOptions): Promise<ExitCode> {
  // With JSON, standard output holds the log alone.
  const isJson = options.output === 'json'
  const io = isJson ? { ...terminal, out: terminal.err } : terminal
  const log = isJson ? jsonLog((line) => terminal.out(`${line}\n`)) : undefined
  const port = portOf('--port', options.port)
  const host = hostOf('--listen', options.listen)
  // The printed URLs must lead to the server, so its certificate has to name what they name.
  const own = host === undefined || ['0.0.0.0', '::', ...HOSTS].includes(host) ? [] : [host]
  const files = await readDeployment(options.config)
  const identity = await devIdentity(options.state, [...HOSTS, ...own, ...(options.host ?? [])])
  const server = new DevServer(io, identity, log)
  await server.use(files)
  const { certificates } = identity
  const listening = await listen(
    { app: server, tls: certificates, host, port },
    { host: '--listen', port: '--port' },
  )
  const [name = 'localhost'] = own
  const origin = `https://${name.includes(':') ? `[${name}]` : name}:${listening.port}`
  io.out(introduction(io, { files, identity, origin, state: options.state }))
  const watched = [options.config, ...files.trustedRoots, files.policies]
  try {
    await watchFiles(watched, () => server.reload(options.config), io.signal)
  } finally {
    await listening.close()
  }
  return 0
}

/** A stable front app that forwards to the most recent deployment that loaded successfully. */
class DevServer implements App {
  readonly #io: Io
  readonly #identity: DevIdentity
  readonly #env: Readonly<Record<string, unknown>>
  /** Takes the place of the lines for people. */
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
    const config = await forDevelopment(deployment.config, this.#identity.token)
    const local: Deployment = await createDeployment(config, deployment.policies)
    const platform = serverPlatform(this.#env, this.#log ?? devLog(this.#io, local))
    this.#app = createApp(local, platform, ALL_PHASES)
    this.#io.err(listErrors(warnings))
  }

  /** Reloads from disk; on error, keeps serving the last good deployment. */
  async reload(config: string): Promise<void> {
    try {
      const files = await readDeployment(config)
      await this.use(files)
      const names = policyKeys(files.deployment.policies).join(', ')
      this.#io.out(this.#io.colors.green(`reloaded: ${names || 'no policy'}\n`))
      for (const note of auditNotes(files.deployment))
        this.#io.out(`${this.#io.colors.yellow(note)}\n`)
    } catch (thrown) {
      printError(this.#io, 'not reloaded, the last good policies stay', thrown)
    }
  }
}

/**
 * Adds the development token to every cluster and switches to a per-process sealing key, so that
 * development seals are invalid in production and need no KMS.
 */
async function forDevelopment(config: Config, token: string): Promise<Config> {
  const hash = await hashOf(token)
  const clusters = config.clusters.map((cluster) => ({
    ...cluster,
    tokens: [...cluster.tokens, hash],
  }))
  const key = { kind: 'secrets', secrets: [{ id: 'dev', env: SEAL_SECRET }] } as const
  // Serve the policies being edited on disk, not those of a policy bundle.
  const { policyBundle: _, ...rest } = config
  return { ...rest, clusters, outcomes: { ...config.outcomes, key } }
}

function introduction(
  io: Io,
  {
    files,
    identity,
    origin,
    state,
  }: { files: DeploymentFiles; identity: DevIdentity; origin: string; state: string },
): string {
  const { bold, dim } = io.colors
  const { clusters } = files.deployment.config
  const names = policyKeys(files.deployment.policies).join(', ') || 'none'
  const namespaced = new Set(
    files.deployment.policies.filter((each) => each.namespace !== undefined).map(policyKey),
  )
  const urls = clusters.flatMap(({ name, policies, imageReview }) => {
    const base = `${origin}/v1/${name}/${identity.token}`
    const granted = policies ?? [...namespaced]
    const routes = granted.some((key) => namespaced.has(key)) ? ['ivpol', 'nivpol'] : ['ivpol']
    const lines = routes.flatMap((route) => [
      `  mutate    ${base}/${route}/mutate`,
      `  validate  ${base}/${route}/validate`,
    ])
    const reviews = imageReview === undefined ? [] : [`  images    ${base}/image-review`]
    return [bold(`cluster ${name}`), ...lines, ...reviews]
  })
  return [
    `policies  ${names} ${dim(`(${files.policies}, reloaded on change)`)}`,
    ...auditNotes(files.deployment).map(io.colors.yellow),
    ...urls,
    `${bold('caBundle')} ${dim(`(also as PEM in ${path.join(state, 'ca.pem')})`)}`,
    toBase64(utf8(identity.certificates.ca)),
    dim('Seals are made with a key of this process. Stop with Ctrl-C.'),
    '',
  ].join('\n')
}

const HELP = `
Every cluster of the config also accepts the token printed here, which is kept with the certificate
so that both stay the same after a restart. When a policy or the config has a fault, it is printed
and the last good set goes on.

Examples:
  $ countersign dev
  $ countersign dev --listen 127.0.0.1
  $ countersign dev --config infra/countersign.yaml --port 9443 --host 192.168.1.20
`
