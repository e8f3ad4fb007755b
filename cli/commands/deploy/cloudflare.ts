import { stat } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { saveConfig } from '#cli/config/edit.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { deployChecked } from './check.ts'
import { planEndpoint } from './endpoint.ts'
import { type Deployed, findFlag, isChecked, isDryRun, type Job } from './job.ts'
import { readVariableFiles } from './variables.ts'
import { openWorkerRollout } from './workers/rollout.ts'
import { readSettings, SETTINGS_FILES } from './workers/settings.ts'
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
  const builtAt = await readBuildTime(job)
  const wrangler = openWrangler(job, SETTINGS_FILES.webhooks, webhooks)
  if (!job.isRepeat) await wrangler.logIn()
  const rollout = openWorkerRollout(job, wrangler, await readSettings(job))
  try {
    await deployChecked(job, rollout)
  } catch (thrown) {
    await recordEndpoint(job, rollout.getEndpoint())
    throw thrown
  }
  if (hasController) {
    // The controller writes the webhooks, so it must have the files of the version that serves.
    if (
      isChecked(job) &&
      (builtAt !== (await readBuildTime(job)) || (await rollout.isReplaced()))
    ) {
      throw new CommandError(
        "the controller's Worker was not deployed, because another build or deployment has come between: deploy again",
      )
    }
    await openWrangler(job, SETTINGS_FILES.controller, controller).deploy()
  }
  return { endpoint: rollout.getEndpoint(), isDryRun: isDryRun(args) }
}

async function readBuildTime({ folder }: Job): Promise<number | undefined> {
  const found = await stat(path.join(folder, SETTINGS_FILES.controller)).catch(() => undefined)
  return found?.mtimeMs
}

/** The Worker keeps its address although its check has failed, and the next deployment asks it there. */
async function recordEndpoint({ io, config, configFile }: Job, endpoint: string | undefined) {
  const changes = endpoint === undefined ? [] : planEndpoint(config.endpoint, endpoint)
  if (changes.length === 0) return
  await saveConfig(await readYaml(configFile), changes)
  io.out(`Recorded the endpoint in ${configFile}; commit that, and deploy again.\n`)
}
