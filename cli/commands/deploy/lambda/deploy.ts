import { CommandError } from '#cli/common/errors.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { deployChecked } from '../check.ts'
import { checkEventBuses } from '../event-buses.ts'
import { withFolderLock } from '../folder-lock.ts'
import type { Deployed, Job } from '../job.ts'
import type { LambdaFunction } from './functions.ts'
import { LambdaRollout } from './rollout.ts'
import type { LambdaTemplate } from './template.ts'

/** Builds with the variables of `buildEnv`, and then deploys and checks that build. */
export function deployToLambda<Listed extends LambdaFunction>(
  job: Job,
  template: LambdaTemplate<Listed>,
  buildEnv: Record<string, string> = {},
): Promise<Deployed> {
  const mustPassCheck = job.config.deployCheck !== 'warn'
  return withFolderLock(job.folder, async () => {
    await job.tools.build(buildEnv)
    const rollout = new LambdaRollout(job, template)
    try {
      await template.prepare?.()
      // A repeat deployment is checked too, because it builds again from files that may have
      // changed, and clusters may already be calling.
      await deployChecked(mustPassCheck ? { ...job, isRepeat: false } : job, rollout)
    } catch (thrown) {
      await rollout.discard()
      if (rollout.bypass !== undefined) job.io.err(`error: ${rollout.bypass}\n`)
      if (rollout.isApplied) await job.recordEndpoint?.(await template.readEndpoint().catch(ignore))
      throw thrown
    }
    const endpoint = await template.readEndpoint()
    await checkEventBuses(job, { profile: template.profile, functionArn: rollout.getArn() })
    if (rollout.bypass === undefined) return { endpoint }
    if (mustPassCheck) throw new CommandError(rollout.bypass)
    job.io.err(`warning: ${rollout.bypass}\n`)
    return { endpoint }
  })
}

/** Swallows an error during cleanup, so that it does not hide the original error. */
function ignore(): undefined {
  return undefined
}

/**
 * Throws under `deployCheck: stop`, because `what`, such as a saved plan, would get traffic before
 * it could be checked.
 */
export function refuseUnchecked({ config }: Job, what: string, command: string): void {
  if (config.deployCheck === 'warn') return
  throw new CommandError(
    `${what} would get traffic before it can be checked, which only \`deployCheck: warn\` allows. Leave it out, or run \`countersign audit --policies ${quoteForShell(config.policies)}\`, then \`${command}\` yourself, and then \`countersign status\``,
  )
}
