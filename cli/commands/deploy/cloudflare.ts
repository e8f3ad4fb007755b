import { CommandError } from '#cli/common/errors.ts'
import { type Deployed, findFlag, isDryRun, type Job } from './job.ts'
import { readVariableFiles } from './variables.ts'
import { deployWorker } from './workers/rollout.ts'
import { openWrangler } from './workers/wrangler.ts'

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
  await tools.build()
  const endpoint = await deployWorker(job, openWrangler(job, 'dist/wrangler.json', webhooks))
  if (hasController) await openWrangler(job, 'dist/wrangler.controller.json', controller).deploy()
  return { endpoint, isDryRun: isDryRun(args) }
}
