import { CommandError } from '#cli/common/errors.ts'
import { deployChecked } from '../check.ts'
import { withFolderLock } from '../folder-lock.ts'
import type { Deployed, Job } from '../job.ts'
import type { LambdaFunction } from './functions.ts'
import { LambdaRollout } from './rollout.ts'
import type { LambdaTemplate } from './template.ts'

/** Builds with these variables, and deploys the build through its check. */
export function deployToLambda<Listed extends LambdaFunction>(
  job: Job,
  template: LambdaTemplate<Listed>,
  buildEnv: Record<string, string> = {},
): Promise<Deployed> {
  const mustPassCheck = job.config.deployCheck === 'stop'
  return withFolderLock(job.folder, async () => {
    await job.tools.build(buildEnv)
    const rollout = new LambdaRollout(job, template)
    try {
      await template.prepare?.()
      // The repeat builds anew, from files that may have changed, and clusters may call already.
      await deployChecked(mustPassCheck ? { ...job, isRepeat: false } : job, rollout)
    } catch (thrown) {
      await rollout.discard()
      if (rollout.bypass !== undefined) job.io.err(`error: ${rollout.bypass}\n`)
      if (rollout.isApplied) await job.recordEndpoint?.(await template.readEndpoint().catch(ignore))
      throw thrown
    }
    const endpoint = await template.readEndpoint()
    if (rollout.bypass === undefined) return { endpoint }
    if (mustPassCheck) throw new CommandError(rollout.bypass)
    job.io.err(`warning: ${rollout.bypass}\n`)
    return { endpoint }
  })
}

/** The first error is the one to report. */
function ignore(): undefined {
  return undefined
}

/** Throws under `deployCheck: stop`, because the tool would give this traffic before any check. */
export function refuseUnchecked({ config }: Job, what: string, command: string): void {
  if (config.deployCheck !== 'stop') return
  throw new CommandError(
    `${what} would get traffic before it can be checked, which \`deployCheck: stop\` does not allow. Leave it out, or run \`countersign audit --policies policies\`, then \`${command}\` yourself, and then \`countersign status\``,
  )
}
