import { writeFile } from 'node:fs/promises'
import { text } from 'node:stream/consumers'
import * as z from 'zod'
import { CommandError } from '#cli/common/errors.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { findFlag, type Job, withScratchFile } from '../job.ts'
import type { VariableFile } from '../variables.ts'

/** Every command of wrangler takes these, which say what Worker is meant. */
const SELECTING = ['--env', '-e', '--name', '--env-file']

/** Only `wrangler deploy` takes these. */
const DEPLOY_ONLY = [
  ...['--route', '--routes', '--domain', '--domains', '--triggers', '--schedule', '--schedules'],
  ...['--keep-vars', '--logpush', '--strict', '--metafile', '--old-asset-ttl'],
]

/** Cloudflare's codes for a Worker that does not exist, as wrangler prints them. */
const NO_WORKER = /\[code: (10007|10090)\]/

const DEPLOYMENT = z.object({
  versions: z.array(z.object({ version_id: z.string(), percentage: z.number() })),
})

/** What wrangler writes about an upload. `targets` are addresses and schedules, as it words them. */
export interface Upload {
  worker_name?: string | null
  version_id?: string | null
  targets?: string[]
}

export type Wrangler = ReturnType<typeof openWrangler>

/** Runs wrangler for the Worker of these settings, with those of the user's arguments that apply. */
export function openWrangler({ io, tools, args }: Job, settings: string, { values }: VariableFile) {
  const config = ['--config', settings]
  const selecting = [...config, ...split(args, SELECTING).with]
  const { with: deployOnly, without: forUpload } = split(args, DEPLOY_ONLY)

  const upload = (command: string[], type: string, own: readonly string[]): Promise<Upload> =>
    withScratchFile('wrangler', async (base) => {
      const [output, secrets] = [`${base}.ndjson`, `${base}.json`]
      const flags = [...config]
      // wrangler keeps the secrets that the file does not list.
      if (Object.keys(values).length > 0 && findFlag(args, '--secrets-file') === undefined) {
        await writeFile(secrets, JSON.stringify(values), { mode: 0o600 })
        flags.push('--secrets-file', secrets)
      }
      const env = { WRANGLER_OUTPUT_FILE_PATH: output }
      await tools.run('wrangler', [...command, ...flags, ...own], { env })
      const lines = ((await readTextIfThere(output)) ?? '').split('\n').filter(Boolean)
      return lines.map((line) => JSON.parse(line)).find((each) => each.type === type) ?? {}
    })
  const deploy = () => upload(['deploy'], 'deploy', args)

  async function readStatus() {
    const child = tools.open('wrangler', ['deployments', 'status', '--json', ...selecting])
    child.stdin.on('error', () => undefined).end()
    const [code, printed, errors] = await Promise.all([
      new Promise((resolve) => child.on('error', resolve).on('close', resolve)),
      text(child.stdout),
      text(child.stderr),
    ])
    return { hasFailed: code !== 0 && !NO_WORKER.test(errors), printed, errors }
  }

  return {
    /** Uploads a version, gives it all traffic, and sets the Worker's addresses. */
    deploy,

    /** Uploads a version that nobody can call yet. */
    uploadVersion: () => upload(['versions', 'upload'], 'version-upload', forUpload),

    /** Takes versions with their share of the traffic, as `ID@PERCENT`. */
    async deployVersions(shares: readonly string[], cleansUp = false): Promise<void> {
      const command = ['versions', 'deploy', ...shares, '--yes', ...selecting]
      await tools.run('wrangler', command, { cleansUp })
    },

    /** Sets what belongs to no version, such as the routes. Some arguments take a further upload. */
    async deploySettings(): Promise<Upload> {
      if (deployOnly.length > 0) return deploy()
      await tools.run('wrangler', ['triggers', 'deploy', ...selecting])
      return {}
    },

    /** The versions that get traffic. There is none before the first deployment. */
    async listServing(): Promise<string[]> {
      let status = await readStatus()
      if (status.hasFailed && io.isInputTerminal) {
        // Only on the terminal can wrangler ask for a login and an account.
        await tools.run('wrangler', ['deployments', 'status', ...selecting]).catch(() => undefined)
        status = await readStatus()
      }
      const { hasFailed, printed, errors } = status
      if (hasFailed)
        throw new CommandError(`wrangler cannot read the Worker's deployment: ${errors.trim()}`)
      // wrangler may print a notice, such as one about a proxy, before the deployment.
      const [json] = /^\{$.*^\}$/ms.exec(printed) ?? []
      if (json === undefined) return []
      const { versions } = DEPLOYMENT.parse(JSON.parse(json))
      return versions.filter(({ percentage }) => percentage > 0).map((each) => each.version_id)
    },
  }
}

/** Divides the arguments into these flags with their values, and the rest. */
function split(args: readonly string[], flags: readonly string[]) {
  const parts = { with: [] as string[], without: [] as string[] }
  let part = parts.without
  for (const word of args) {
    if (word.startsWith('-')) part = findFlag([word], ...flags) ? parts.with : parts.without
    part.push(word)
  }
  return parts
}
