import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { stringify } from 'yaml'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { newToken } from '#cli/common/logins/token.ts'
import type { Functions } from './functions.ts'
import { runInProcess } from './in-process.ts'
import { listClusterWide } from './policies.ts'
import { CLI, IS_OTHER_CLI } from './programs.ts'
import { SERVER_VERSION } from './version.ts'
import { type Result, succeeded, type Workspace } from './workspace.ts'

/** What a scenario wants of config, policies and webhooks. */
export interface Setup {
  policies: readonly object[]
  contact?: string
  policyBundle?: object
  /** `exceptions` in the config. By default, those in the namespace `default` apply everywhere. */
  exceptions?: object
  /** Members of `outcomes` in the config. */
  outcomes?: object
  /** `events` in the config. */
  events?: object
  /** Members of `registries` in the config. */
  registries?: object
  /** Members of the cluster in the config. */
  cluster?: object
  /** Of `countersign webhooks`. */
  flags?: string
}

export interface Surroundings {
  functions: Functions
  registryHost: string
  kms: { url: string; region: string }
  ca: string
}

const sha256 = (text: string) => createHash('sha256').update(text).digest('hex')

export type Project = ReturnType<typeof createProject>

/** The folder of a user with one cluster, `prod-eu`, and the commands that they run in it. */
export function createProject(
  workspace: Workspace,
  { functions, registryHost, kms, ca }: Surroundings,
) {
  const token = newToken()
  const countersign = async (line: string) =>
    succeeded(await workspace.run(process.execPath, [CLI, ...line.trim().split(' ')]))
  const inside = (...names: string[]) => path.join(workspace.folder, ...names)
  const configFile = inside('countersign.yaml')

  // Every scenario builds and prints webhooks, so those two run in this process. `build --target`
  // would also leave out the Worker, but it refuses an endpoint with a port.
  async function build(out: string): Promise<unknown> {
    if (IS_OTHER_CLI) return countersign(`build --out ${out}`)
    const { deployment } = await readDeployment(configFile)
    return bundleFunctions({ deployment, outDir: inside(out), platform: 'lambda' })
  }

  return {
    countersign,

    /** Runs a command in this process, whatever comes of it. */
    run: (line: string) => runInProcess(workspace, line),

    /** Runs lines as a user would paste them into a shell. */
    shell(script: string): Promise<Result> {
      const lines = `countersign() { "$NODE" "$CLI" "$@"; }\n${script}`
      return workspace.run('bash', ['-eo', 'pipefail', '-c', lines], {
        env: { NODE: process.execPath, CLI },
      })
    },

    write({
      policies,
      contact,
      policyBundle,
      exceptions = listClusterWide(policies),
      outcomes,
      events,
      registries,
      cluster,
    }: Setup): void {
      const config = {
        policies: 'policies',
        contact,
        policyBundle,
        exceptions,
        endpoint: functions.url,
        outcomes: { key: { secrets: [{ id: '1', env: 'SEAL_SECRET' }] }, ...outcomes },
        events,
        kms: { region: kms.region, endpoints: [kms.url] },
        registries: { allow: [registryHost], plainHttp: [registryHost], ...registries },
        clusters: [
          {
            name: 'prod-eu',
            tokens: [sha256(token)],
            kubernetes: SERVER_VERSION,
            // A busy machine is not to look like an outage.
            timeouts: { mutateSeconds: 30, validateSeconds: 30 },
            webhooks: { caFile: 'ca.pem' },
            ...cluster,
          },
        ],
      }
      workspace.write('ca.pem', ca)
      workspace.write('cluster.token', token)
      workspace.write('countersign.yaml', stringify(config))
      workspace.write('policies/all.yaml', policies.map((each) => stringify(each)).join('---\n'))
    },

    /** Deploys the files to all functions or `only` some, built once. Each build has its own folder, since functions that still answer load chunks from theirs. */
    async deploy(...only: string[]): Promise<void> {
      const policies = readdirSync(inside('policies')).filter((name) => name.endsWith('.yaml'))
      const sources = [configFile, ...policies.map((name) => inside('policies', name))].map(
        (file) => readFileSync(file, 'utf8'),
      )
      const out = `build-${sha256(sources.join())}`
      if (!existsSync(inside(out))) await build(out)
      await functions.deploy(inside(out, 'lambda'), {}, only.length > 0 ? only : undefined)
    },

    /** What `countersign webhooks` prints. Paths in the flags have to be absolute. */
    async webhooks(flags = ''): Promise<string> {
      const line = `webhooks --cluster prod-eu --token-file cluster.token ${flags}`
      return succeeded(await runInProcess(workspace, line)).stdout
    },
  }
}
