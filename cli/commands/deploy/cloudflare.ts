import { CommandError } from '#cli/common/errors.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { listCalledAddresses } from './called.ts'
import { deployChecked } from './check.ts'
import { withFolderLock } from './folder-lock.ts'
import { type Deployed, findFlag, isChecked, isDryRun, type Job } from './job.ts'
import { readVariableFiles } from './variables.ts'
import { openWorkerRollout } from './workers/rollout.ts'
import { NotServingYet } from './workers/serving.ts'
import { readSettings, SETTINGS_FILES } from './workers/settings.ts'
import { openWrangler } from './workers/wrangler.ts'

/** With these, the controller would take the name, the address or the secrets of the other Worker. */
const FOR_ONE_WORKER = ['--name', '--route', '--routes', '--domain', '--domains', '--secrets-file']

/** Builds, and deploys the Worker, and the controller's Worker if a cluster has a controller. */
export async function deployCloudflare(job: Job): Promise<Deployed> {
  const flag = hasController(job) ? findFlag(job.args, ...FOR_ONE_WORKER) : undefined
  if (flag !== undefined) {
    throw new CommandError(
      `${flag} would also apply to the controller's Worker: leave it out. Each Worker has its own settings, in wrangler.jsonc and secrets.env, or in wrangler.controller.jsonc and controller.env`,
    )
  }
  // A repeat deployment only adds the recorded endpoint. It is checked again only if a cluster
  // already has webhooks that call the functions.
  const isCalled =
    job.isRepeat &&
    (await listCalledAddresses(job)).some(
      ({ source, cluster }) => source === 'webhooks' || isStaticCluster(cluster),
    )
  return withFolderLock(job.folder, () =>
    deployWorkers(isCalled ? { ...job, isRepeat: false } : job),
  )
}

function hasController({ config }: Job): boolean {
  return config.clusters.some(({ controller }) => controller !== undefined)
}

async function deployWorkers(job: Job): Promise<Deployed> {
  const { webhooks, controller } = await readVariableFiles(job)
  await job.tools.build()
  const wrangler = openWrangler(job, SETTINGS_FILES.webhooks, webhooks)
  if (!job.isRepeat) await wrangler.logIn()
  const rollout = openWorkerRollout(job, wrangler, await readSettings(job))
  const deployController = async () => {
    if (!hasController(job)) return
    // The controller writes the webhooks, so it must have the files of the version that serves.
    if (isChecked(job) && (await rollout.isReplaced())) {
      throw new CommandError(
        "the controller's Worker was not deployed, because somebody else has deployed in the meantime",
      )
    }
    await openWrangler(job, SETTINGS_FILES.controller, controller).deploy()
  }
  let isUnconfirmed = false
  try {
    await deployChecked(job, rollout).catch((thrown: unknown) => {
      if (!(thrown instanceof NotServingYet) || job.config.deployCheck !== 'warn') throw thrown
      job.io.err(`warning: ${thrown.message}\n`)
      isUnconfirmed = true
    })
  } catch (thrown) {
    // The Worker keeps its address after a failure, and the next deployment's check needs it.
    await job.recordEndpoint?.(rollout.getEndpoint())
    // That version will get the calls, and the controller must not be left with the earlier files.
    if (thrown instanceof NotServingYet) await deployController()
    throw thrown
  }
  await deployController()
  return { endpoint: rollout.getEndpoint(), isDryRun: isDryRun(job.args), isUnconfirmed }
}
