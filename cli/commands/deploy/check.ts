import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { AdmissionError } from '#shared/errors.ts'
import { type Baseline, checkFiles, listRevoked, readBaseline } from './check/baseline.ts'
import { compareReplies } from './check/compare.ts'
import { adviseOnForce, createFaultPrinter, type Fault, selectStopping } from './check/faults.ts'
import { printLetsIn } from './check/lets-in.ts'
import { checkNewVersion, checkSample } from './check/new-version.ts'
import { askVersion } from './check/sample.ts'
import { isDryRun, type Job, TURN_CHECK_OFF } from './job.ts'
import type { NewVersion, Rollout } from './rollout.ts'
import { describeUpgrade } from './upgrade-notice.ts'

/** The check has stopped the deployment, and has printed why. */
export class CheckFailed extends Error {
  /**
   * 2 if the check stopped only because it could not read or evaluate something, and otherwise 1.
   */
  readonly exitCode: 1 | 2

  constructor(faults: readonly Fault[] = []) {
    super('the check has stopped the deployment')
    this.exitCode = faults.length > 0 && faults.every(({ kind }) => kind === 'unknown') ? 2 : 1
  }
}

/** One checked deployment. */
interface CheckedDeploy {
  job: Job
  rollout: Rollout
  baseline: Baseline
  print: ReturnType<typeof createFaultPrinter>
}

/**
 * Compares the serving version with the files, deploys, and checks the new version. It ends by saying
 * which version serves. Throws `CheckFailed` unless the config has `deployCheck: warn`.
 */
export async function deployChecked(job: Job, rollout: Rollout): Promise<void> {
  if (isDryRun(job.args)) return rollout.deploy(false)
  if (job.isRepeat) return rollout.deploy(false).then(() => rollout.waitUntilServing?.())
  if (job.config.deployCheck === 'warn') return deployAndWarn(job, rollout)
  const baseline = await readBaseline(job, rollout).catch(async (thrown) => {
    await discard(job, rollout)
    throw new CommandError(
      `nothing was deployed, because the check could not call the version that is serving now: ${explain(job, thrown)}. To deploy anyway, ${TURN_CHECK_OFF}`,
    )
  })
  announceUpgrade(job, baseline)
  printLetsIn(job, baseline)
  const run = { job, rollout, baseline, print: createFaultPrinter(job) }
  const state: State = { hasBegun: false }
  try {
    await deployOrStop(run, state)
  } catch (thrown) {
    await reportEnd(run, state, describeEnd(job, state, thrown))
    refuseInterrupted(job.io.signal)
    throw thrown
  }
  await rollout.waitUntilServing?.()
  if (state.version) job.io.out(`Serving now: the new version (${state.version.name}).\n`)
}

/** Without a baseline, functions of any release may be serving. */
function announceUpgrade(job: Job, baseline: Baseline | undefined): void {
  if (baseline !== undefined && baseline.serving === undefined) return
  const versions = baseline?.serving?.descriptions?.map(({ version }) => version)
  const notice = describeUpgrade(job, versions, baseline?.deployment.policies)
  if (notice !== undefined) job.io.err(notice)
}

/** How far a deployment has come. */
interface State {
  /** The target was told to deploy. */
  hasBegun: boolean
  version?: NewVersion | undefined
  /** Advice for the user, set if the new version failed its check but was not rolled back. */
  advice?: string | undefined
}

async function deployOrStop(run: CheckedDeploy, state: State): Promise<void> {
  const { job, rollout, baseline } = run
  stopFor(run, await checkFiles(job, baseline))
  state.hasBegun = true
  await rollout.deploy(baseline.serving !== undefined)
  const version = await rollout.findNew()
  if (version === undefined) {
    const reason = 'the new version is not checked: it has no function that the check can call'
    if (baseline.serving !== undefined) throw new CommandError(reason)
    return job.io.err(`warning: ${reason}\n`)
  }
  state.version = version
  let hasTraffic = version.promote === undefined
  try {
    stopFor(run, await checkNewVersion(job, version, baseline))
    if (version.promote !== undefined) {
      await version.promote()
      hasTraffic = true
      // Promotion removes the permissions that were kept for the previous version. The sample is
      // checked again, in case the new version relied on them.
      stopFor(run, selectStopping((await checkSample(job, version, baseline)).faults, job))
    }
  } catch (thrown) {
    if (!(thrown instanceof CheckFailed)) throw thrown
    state.advice = hasTraffic ? await goBack(baseline, version) : undefined
    if (state.advice === undefined) await reportSharedFailures(run)
    throw thrown
  }
  const serving = await rollout.readServing()
  if (serving !== version.name)
    throw new CommandError(
      `the version that was checked (${version.name}) is not the one that is serving now. Somebody else may have deployed at the same time, so deploy again`,
    )
}

/** Prints the faults, and throws `CheckFailed` if one of them stops the deployment. */
function stopFor({ job, print }: CheckedDeploy, faults: readonly Fault[]): void {
  print(faults)
  const stopping = selectStopping(faults, job)
  if (stopping.length === 0) return
  const advice = adviseOnForce(stopping)
  if (advice !== undefined) job.io.err(`${advice}\n`)
  throw new CheckFailed(stopping)
}

/**
 * Deploys under `deployCheck: warn`. A check that fails or cannot run only prints a warning, and
 * never stops the deployment.
 */
async function deployAndWarn(job: Job, rollout: Rollout): Promise<void> {
  const { io } = job
  const print = createFaultPrinter(job)
  const warn = (thrown: unknown) =>
    io.err(`warning: the new version is not checked: ${explain(job, thrown)}\n`)
  const baseline = await readBaseline(job, rollout).catch(warn)
  announceUpgrade(job, baseline || undefined)
  printLetsIn(job, baseline || undefined)
  const early = (baseline && (await checkFiles(job, baseline).catch(warn))) || []
  print(early)
  await rollout.deploy(false)
  /** Returns the name of what has the traffic. */
  const check = async () => {
    if (baseline === undefined) return undefined
    const version = await rollout.findNew()
    if (version === undefined) throw new CommandError('it has no function that the check can call')
    const faults = await checkNewVersion(job, version, baseline)
    print(faults)
    if (selectStopping([...early, ...faults], job).length > 0)
      io.err(
        'Without `deployCheck: warn` in the config, these findings would have stopped the deployment.\n',
      )
    return nameVersion(await rollout.readServing(), baseline, version)
  }
  await rollout.waitUntilServing?.().catch(async (thrown) => {
    // The version will get the calls later, so the user still needs its findings.
    if (!io.signal.aborted) await check().catch(warn)
    throw thrown
  })
  const name = await check().catch(warn)
  if (name) io.out(`Serving now: ${name}.\n`)
}

/**
 * Rolls back to the previous version, unless that could bring back a revoked key, token or
 * exception. If it does not roll back, it returns advice for the user.
 */
async function goBack(baseline: Baseline, version: NewVersion): Promise<string | undefined> {
  if (baseline.serving === undefined)
    return 'There is no earlier version to roll back to. Fix the errors, and deploy again.'
  const advice = 'Fix the errors and deploy again, or deploy the previous files.'
  if (version.goBack === undefined) return advice
  const revoked = listRevoked(baseline)?.concat(version.revoked ?? [])
  if (revoked === undefined)
    return `The previous version was not restored, because it does not report what it trusts, and might accept a key, token or exception that you have removed. ${advice}`
  if (revoked.length > 0)
    return `The previous version was not restored, because that would bring back ${revoked.join(', ')}. ${advice}`
  await version.goBack()
  return undefined
}

/**
 * Reports if the previous version now fails too. Both versions share their permissions and stored
 * secrets, so the deployment may have broken both.
 */
async function reportSharedFailures({
  job,
  baseline: { serving },
  print,
}: CheckedDeploy): Promise<void> {
  if (serving?.reply.state !== 'answered') return
  const { version, reply } = serving
  const listLosses = async () => {
    const now = await askVersion(version, reply.clusters)
    return compareReplies(reply, now).filter(({ kind }) => kind === 'broken')
  }
  try {
    // A single failure may be transient, so faults are reported only if a second try fails too.
    const faults = (await listLosses()).length > 0 ? await listLosses() : []
    print(faults, 'error: the previous version now fails too')
    if (faults.length === 0) return
    job.io.err(
      'Both versions fail, so a rollback would not help. Either a service is down, or the deployment has removed a permission or a stored secret. If it has, restore that now.\n',
    )
  } catch (thrown) {
    job.io.err(
      `warning: could not check whether the previous version still works: ${explain(job, thrown)}\n`,
    )
  }
}

function describeEnd({ io }: Job, { hasBegun, advice }: State, thrown: unknown): string {
  if (!hasBegun) return 'Nothing was deployed'
  if (thrown instanceof CheckFailed)
    return advice ? 'The check failed' : 'The deployment was stopped'
  return io.signal.aborted ? 'The deployment was interrupted' : 'The deployment did not finish'
}

/**
 * Cleans up after a failed deployment, and prints which version is serving. That is read from the
 * platform, because a tool may have stopped halfway or somebody else may have deployed.
 */
async function reportEnd(
  { job, rollout, baseline }: CheckedDeploy,
  { version, advice }: State,
  end: string,
) {
  const { io } = job
  const before = baseline.serving?.version.name
  const read = () => rollout.readServing().catch(() => undefined)
  let serving = await read()
  if (serving === undefined || serving !== version?.name) {
    await discard(job, rollout)
    serving = await read()
  }
  if (before === undefined && serving === undefined) return
  const now = nameVersion(serving, baseline, version)
  // On such a platform, nobody has seen yet that the calls have followed the traffic.
  const mayLag = rollout.waitUntilServing && before && version && serving === version.name
  const state = mayLag
    ? `Deployed with all traffic: ${now}. The clusters may still reach an earlier version`
    : `Serving now: ${now}`
  io.err(`${end}. ${state}.${advice ? ` ${advice}` : ''}\n`)
  if (before === undefined || (serving !== undefined && serving !== before)) return
  const revoked = listRevoked(baseline)?.concat(version?.revoked ?? [])
  if (revoked === undefined) {
    io.err(
      'Any key, token or exception that you have removed stays valid until a deployment succeeds.\n',
    )
  } else if (revoked.length > 0) {
    const lines = revoked.map((name) => `  ${name}\n`).join('')
    io.err(
      `You have removed or changed the following, but the old ones stay valid until a deployment succeeds:\n${lines}`,
    )
  }
}

function nameVersion(
  name: string | undefined,
  { serving }: Baseline,
  next: NewVersion | undefined,
) {
  const before = serving?.version.name
  if (name === undefined)
    return `unknown${before ? `; before this deployment it was ${before}` : ''}`
  if (name === before && name !== next?.name) return `the previous version (${name})`
  if (name === next?.name) return `the new version (${name})`
  return before ? `${name}; before this deployment it was ${before}` : name
}

async function discard({ io }: Job, rollout: Rollout): Promise<void> {
  await rollout.discard().catch(({ message }: Error) => {
    io.err(`warning: could not clean up the new version's build or upload: ${message}\n`)
  })
}

/** The reason why a version could not be asked. Rethrows an interruption or a bug. */
function explain({ io }: Job, thrown: unknown): string {
  refuseInterrupted(io.signal)
  if (thrown instanceof AdmissionError) return thrown.message
  throw thrown
}
