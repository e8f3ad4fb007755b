import { writeFile } from 'node:fs/promises'
import { CommandError } from '#cli/common/errors.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { type Deployed, findFlag, isDryRun, type Job, withScratchFile } from './job.ts'
import { readVariableFiles, type VariableFile } from './variables.ts'

/** With these, the controller would take the name, the address or the secrets of the other Worker. */
const FOR_ONE_WORKER = ['--name', '--route', '--routes', '--domain', '--domains', '--secrets-file']

/** Builds, and deploys the Worker, and the controller's Worker if a cluster has a controller. */
export async function deployCloudflare(job: Job): Promise<Deployed> {
  const { tools, config, args } = job
  const hasController = config.clusters.some(({ controller }) => controller !== undefined)
  const flag = hasController ? findFlag(args, ...FOR_ONE_WORKER) : undefined
  if (flag !== undefined) {
    throw new CommandError(
      `${flag} would also apply to the controller's Worker: leave it out. Each Worker has its own settings, in wrangler.jsonc and secrets.env, or in wrangler.controller.jsonc and controller.env`,
    )
  }
  const { webhooks, controller } = await readVariableFiles(job)
  await tools.run('npm', ['run', '--silent', 'build'])
  const targets = await deployWorker(job, 'dist/wrangler.json', webhooks)
  if (hasController) await deployWorker(job, 'dist/wrangler.controller.json', controller)
  return { endpoint: chooseEndpoint(targets), isDryRun: isDryRun(args) }
}

/** Returns the Worker's addresses and schedules, as wrangler words them. */
function deployWorker(
  { tools, args }: Job,
  settings: string,
  { values }: VariableFile,
): Promise<string[]> {
  return withScratchFile('wrangler', async (base) => {
    const [output, secrets] = [`${base}.ndjson`, `${base}.json`]
    const flags = ['--config', settings]
    // wrangler keeps the secrets that the file does not list.
    if (Object.keys(values).length > 0 && findFlag(args, '--secrets-file') === undefined) {
      await writeFile(secrets, JSON.stringify(values), { mode: 0o600 })
      flags.push('--secrets-file', secrets)
    }
    const env = { WRANGLER_OUTPUT_FILE_PATH: output }
    await tools.run('wrangler', ['deploy', ...flags, ...args], { env })
    const lines = ((await readTextIfThere(output)) ?? '').split('\n').filter(Boolean)
    const records = lines.map((line): { type?: string; targets?: string[] } => JSON.parse(line))
    return records.find(({ type }) => type === 'deploy')?.targets ?? []
  })
}

/** A domain of the user's comes before the address on workers.dev. */
function chooseEndpoint(targets: readonly string[]): string | undefined {
  const [domain] = targets.flatMap((each) => /^([\w.-]+) \(custom domain\b/.exec(each)?.[1] ?? [])
  if (domain !== undefined) return `https://${domain}`
  return targets.find((each) => /^https:\/\/[\w.-]+\.workers\.dev$/.test(each))
}
