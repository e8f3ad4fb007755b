import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { stringify } from 'yaml'
import { newToken } from '#cli/common/token.ts'
import type { Functions } from './functions.ts'
import { type Result, succeeded, type Workspace } from './workspace.ts'

/** The command line under test; another version's shows what a scenario catches. */
export const CLI = path.resolve(
  process.env.COUNTERSIGN_CLI ??
    fileURLToPath(new URL('../../../dist/cli/countersign.mjs', import.meta.url)),
)

/** What a scenario wants of config, policies and webhooks. */
export interface Setup {
  policies: readonly object[]
  staleWebhooks?: 'evaluate'
  policyBundle?: object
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

  return {
    countersign,

    /** Runs lines as a user would paste them into a shell. */
    shell(script: string): Promise<Result> {
      const lines = `countersign() { "$NODE" "$CLI" "$@"; }\n${script}`
      return workspace.run('bash', ['-eo', 'pipefail', '-c', lines], {
        env: { NODE: process.execPath, CLI },
      })
    },

    write({
      policies,
      staleWebhooks,
      policyBundle,
      outcomes,
      events,
      registries,
      cluster,
    }: Setup): void {
      const config = {
        policies: 'policies',
        staleWebhooks,
        policyBundle,
        endpoint: functions.url,
        outcomes: { key: { secrets: [{ id: '1', env: 'SEAL_SECRET' }] }, ...outcomes },
        events,
        kms: { region: kms.region, endpoints: [kms.url] },
        registries: { allow: [registryHost], plainHttp: [registryHost], ...registries },
        clusters: [
          {
            name: 'prod-eu',
            tokens: [sha256(token)],
            kubernetes: '1.34',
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

    /** Deploys the files, built once. Each build has its own folder, since functions that still answer load chunks from theirs. */
    async deploy(): Promise<void> {
      const sources = ['countersign.yaml', 'policies/all.yaml'].map((name) =>
        readFileSync(inside(name), 'utf8'),
      )
      const out = `build-${sha256(sources.join())}`
      if (!existsSync(inside(out))) await countersign(`build --out ${out}`)
      await functions.deploy(inside(out, 'lambda'))
    },

    /** What `countersign webhooks` prints. */
    async webhooks(flags = ''): Promise<string> {
      return (await countersign(`webhooks --cluster prod-eu --token-file cluster.token ${flags}`))
        .stdout
    },
  }
}
