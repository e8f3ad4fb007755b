import { randomBytes } from 'node:crypto'
import * as z from 'zod'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { SECRET_MODE, writeWhole } from '#cli/files/write.ts'
import { CHECK_KEY_VARIABLE } from '#shared/deployment/worker-version.ts'
import { findFlag, isDryRun, type Job, TURN_CHECK_OFF, withScratchFile } from '../job.ts'
import { ToolFailed } from '../tools.ts'
import type { VariableFile } from '../variables.ts'
import { pause } from './edge.ts'
import { DEPLOY_ONLY, splitArguments } from './settings.ts'

/** These flags select the Worker, so they are passed to every wrangler command. */
const SELECTING = ['--env', '-e', '--name', '--env-file']

/** Cloudflare's codes, as wrangler prints them. */
const NO_WORKER = /\[code: (10007|10090)\]|has no deployments/
const VERSION_NOT_FOUND = /\[code: 100146\]/
const SECRETS_CHANGED = /\[code: 10220\]/

/** Cloudflare's API may not find a version for some seconds after its upload. Milliseconds. */
const NOT_FOUND_PATIENCE_MS = 30_000

/** Overrides the user's log level, because wrangler prints no JSON at a quieter one. */
const SHOWS_JSON = { WRANGLER_LOG: 'log' }

/** wrangler prints the first 40 characters of a variable, so the secret comes after this prefix. */
const KEY_PREFIX = 'only-for-the-check-of-countersign-deploy.'

const DEPLOYMENT = z.object({
  versions: z.array(z.object({ version_id: z.string(), percentage: z.number() })),
  created_on: z.string().optional(),
  source: z.string().optional(),
  annotations: z.object({ 'workers/message': z.string().nullish() }).nullish(),
})
const VERSION = z.object({
  resources: z.object({
    bindings: z.array(z.object({ name: z.string().optional(), text: z.string().nullish() })),
  }),
})

/** The versions that Cloudflare runs, each with its share of the traffic. */
export type WorkerDeployment = z.infer<typeof DEPLOYMENT>

/** What wrangler writes about an upload. `targets` are addresses and schedules, as it words them. */
export interface Upload {
  worker_name?: string | null
  version_id?: string | null
  targets?: string[]
}

export type Wrangler = ReturnType<typeof openWrangler>

/** Creates the secret that authenticates the check's requests to a version. */
export function createCheckKey(): string {
  return KEY_PREFIX + randomBytes(32).toString('hex')
}

/** Runs wrangler for the Worker of these settings, with those of the user's arguments that apply. */
export function openWrangler({ io, tools, args }: Job, settings: string, { values }: VariableFile) {
  const config = ['--config', settings]
  const selecting = [...config, ...splitArguments(args, SELECTING).with]

  /**
   * Runs wrangler with the terminal, because it prompts for a subdomain, and before it overwrites a
   * domain or somebody's edits. The log level is `warn`, since the default would list each of the
   * Worker's hundreds of modules.
   */
  function runAsking(command: readonly string[], env = {}): Promise<void> {
    const level = isDryRun(args) || io.env.WRANGLER_LOG ? {} : { WRANGLER_LOG: 'warn' }
    return tools.run('wrangler', command, { env: { ...level, ...env } })
  }

  const upload = (command: string[], type: string, key?: string) =>
    withScratchFile('wrangler', async (base): Promise<Upload> => {
      const [output, secrets] = [`${base}.ndjson`, `${base}.json`]
      const flags = [...config]
      // wrangler keeps the secrets that the file does not list.
      if (Object.keys(values).length > 0 && findFlag(args, '--secrets-file') === undefined) {
        await writeWhole([{ file: secrets, content: JSON.stringify(values), mode: SECRET_MODE }])
        flags.push('--secrets-file', secrets)
      }
      flags.push(...(type === 'deploy' ? args : splitArguments(args, DEPLOY_ONLY).without))
      if (key !== undefined) flags.push('--var', `${CHECK_KEY_VARIABLE}:${key}`)
      await runAsking([...command, ...flags], { WRANGLER_OUTPUT_FILE_PATH: output })
      const lines = ((await readTextIfThere(output)) ?? '').split('\n').filter(Boolean)
      const written = lines.map((line) => JSON.parse(line))
      const uploaded: Upload = written.find((each) => each.type === type) ?? {}
      const { worker_name: worker, version_id: id, targets = [] } = uploaded
      const where = targets.length > 0 ? ` (${targets.join(', ')})` : ''
      if (id) io.out(`Uploaded version ${id} of Worker ${worker}${where}.\n`)
      return uploaded
    })

  /**
   * Repeats `work` while Cloudflare does not find the version. `work` is given a pattern for that
   * error, so that it is printed only on the last try.
   */
  async function untilFound<Result>(work: (expected?: RegExp) => Promise<Result>) {
    for (const end = Date.now() + NOT_FOUND_PATIENCE_MS; Date.now() < end; await pause(io)) {
      try {
        return await work(VERSION_NOT_FOUND)
      } catch (thrown) {
        if (!hasFailedWith(thrown, VERSION_NOT_FOUND)) throw thrown
      }
    }
    return work()
  }

  /** Undefined if the Worker has none yet. It works after an interruption too. */
  async function readDeployment(expected = NO_WORKER): Promise<WorkerDeployment | undefined> {
    const command = ['deployments', 'status', '--json', ...selecting]
    const printed = await tools
      .runQuietly('wrangler', command, { env: SHOWS_JSON, expected, cleansUp: true })
      .catch((thrown) => {
        if (hasFailedWith(thrown, NO_WORKER)) return undefined
        throw thrown
      })
    if (printed === undefined) return undefined
    const deployment = DEPLOYMENT.safeParse(findJson(printed)).data
    if (deployment !== undefined) return deployment
    throw new CommandError("wrangler deployments status has not printed the Worker's deployment")
  }

  return {
    /** Uploads a version, gives it all traffic, and sets the Worker's addresses. */
    deploy: (key?: string) => upload(['deploy'], 'deploy', key),

    /** Uploads a version that nobody can call yet. */
    uploadVersion: (key: string) => upload(['versions', 'upload'], 'version-upload', key),

    /** Takes versions with their share of the traffic, as `ID@PERCENT`. `confirm` runs before each try. */
    async deployVersions(shares: readonly string[], message: string, confirm: () => Promise<void>) {
      const command = ['versions', 'deploy', ...shares, '--yes', '--message', message, ...selecting]
      await untilFound(async (expected) => {
        await confirm()
        await tools.runQuietly('wrangler', command, expected && { expected })
      }).catch((thrown) => {
        if (!hasFailedWith(thrown, SECRETS_CHANGED)) throw thrown
        throw new CommandError(
          `Cloudflare refuses to run the two versions side by side, because their secrets differ. To change a secret, ${TURN_CHECK_OFF}`,
        )
      })
    },

    /**
     * Gives an earlier version all traffic. If secrets have changed since, Cloudflare allows that
     * only through `wrangler rollback`.
     */
    async rollBack(id: string, message: string): Promise<void> {
      const command = ['rollback', id, '--yes', '--message', message, ...selecting]
      await tools.runQuietly('wrangler', command, { cleansUp: true })
    },

    /** Deploys the settings that are not part of a version, such as the routes. */
    async deployTriggers(): Promise<void> {
      const command = ['triggers', 'deploy', ...selecting]
      await (io.isInputTerminal ? runAsking(command) : tools.runQuietly('wrangler', command))
    },

    readDeployment: () => readDeployment(),

    /**
     * Lets the user log in and choose an account now, because later commands run without the
     * terminal and could not prompt.
     */
    async logIn(): Promise<void> {
      if (!io.isInputTerminal || isDryRun(args)) return
      await readDeployment(/^/)
        .catch(() => tools.run('wrangler', ['deployments', 'status', ...selecting]))
        .catch(() => refuseInterrupted(io.signal))
    },

    /** Undefined if the version was not uploaded by `deploy`. */
    async readCheckKey(id: string): Promise<string | undefined> {
      const command = ['versions', 'view', id, '--json', ...selecting]
      const printed = await untilFound((expected) =>
        tools.runQuietly('wrangler', command, { env: SHOWS_JSON, ...(expected && { expected }) }),
      )
      const bindings = VERSION.safeParse(findJson(printed)).data?.resources.bindings
      return bindings?.find(({ name }) => name === CHECK_KEY_VARIABLE)?.text ?? undefined
    },
  }
}

function hasFailedWith(thrown: unknown, errors: RegExp): boolean {
  return thrown instanceof ToolFailed && errors.test(thrown.stderr)
}

/** wrangler may print a notice, such as one about a proxy, before the JSON. */
function findJson(printed: string): unknown {
  const [json] = /^\{$.*^\}$/ms.exec(printed) ?? []
  return json === undefined ? undefined : JSON.parse(json)
}
