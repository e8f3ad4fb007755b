import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { findRevoked } from '#shared/deployment/trusted.ts'
import { AdmissionError } from '#shared/errors.ts'
import { wait } from '#shared/timeout.ts'
import { compareReplies, type Fault } from './compare.ts'
import { isDryRun, type Job } from './job.ts'
import { askVersion, prepareQuestions, type Questions, type Reply } from './questions.ts'
import type { NewVersion, Rollout, Version } from './rollout.ts'
import { listUntried, summarize } from './summary.ts'

/** The new version has failed its check. The reasons are printed, and the command exits with 1. */
export class CheckFailed extends Error {}

/** What is known before anything is changed. */
interface Baseline {
  questions: Questions
  serving: Version | undefined
  reply: Reply | undefined
}

/** How the faults are printed that do not stop the deployment. */
const LABELS: Record<Fault['kind'], string> = {
  broken: 'warning',
  rejection: 'warning, accepted by --force',
  earlier: 'warning, as before this deployment',
  note: 'warning',
}

const WITHOUT_CHECK = 'To deploy anyway, set `deployCheck: warn` in the config for this deployment'

/**
 * Asks the serving version, deploys, asks the new version the same, and compares. It ends by saying
 * which version serves. Throws `CheckFailed` if the config has `deployCheck: stop`.
 */
export async function deployChecked(job: Job, rollout: Rollout): Promise<void> {
  if (job.isRepeat || isDryRun(job.args)) return rollout.deploy(false)
  if (job.config.deployCheck !== 'stop') return deployAndWarn(job, rollout)
  const baseline = await askServing(job, rollout).catch((thrown) => {
    const reason = explain(job, thrown)
    throw new CommandError(
      `nothing was deployed, because the serving version could not be asked: ${reason}. ${WITHOUT_CHECK}`,
    )
  })
  if (reportLostPolicies(job, 'error', baseline)) {
    job.io.err(
      `Nothing was deployed. Serving now: the previous version (${baseline.serving?.name}).\n`,
    )
    reportRevoked(job, listRevoked(baseline))
    throw new CheckFailed()
  }
  try {
    await rollout.deploy(baseline.serving !== undefined)
    await checkNew(job, rollout, baseline)
  } catch (thrown) {
    if (!(thrown instanceof CheckFailed)) await reportUnfinished(job, rollout, baseline)
    throw thrown
  }
}

async function askServing(job: Job, rollout: Rollout): Promise<Baseline> {
  const serving = await rollout.findServing()
  const questions = await prepareQuestions(job, rollout)
  for (const { subject, obstacle } of questions.clusters) {
    if (obstacle) job.io.err(`warning: ${subject.cluster.name} is not checked: ${obstacle}\n`)
  }
  const reply = serving && (await askVersion(serving, questions))
  if (reply?.state === 'too-old') {
    job.io.err(
      'note: the serving version is of an earlier release and cannot answer, so the new one is judged by itself\n',
    )
  }
  if (reply?.state === 'down') job.io.err(`warning: the serving version fails: ${reply.reason}\n`)
  return { questions, serving, reply }
}

/** Tells of webhooks that would deny every Pod, as after going back from a policy. False if there are none. */
function reportLostPolicies({ io }: Job, label: string, { serving, questions }: Baseline): boolean {
  const clusters = questions.clusters.filter(({ lost = [] }) => serving && lost.length > 0)
  for (const { subject, lost = [] } of clusters) {
    io.err(
      `${label}: ${subject.cluster.name}: the webhooks name ${lost.join(', ')}, which the new version lacks, so it would deny all that they send; run \`countersign sync\` first. If you also add a policy, keep the old one for one deployment (docs/guides/clusters.md#changing-policies)\n`,
    )
  }
  return clusters.length > 0
}

/** Nothing that goes wrong with the check may change what a project without `deployCheck` does. */
async function deployAndWarn(job: Job, rollout: Rollout): Promise<void> {
  const { io } = job
  const warn = (thrown: unknown) =>
    io.err(`warning: the new version is not checked: ${explain(job, thrown)}\n`)
  const baseline = await askServing(job, rollout).catch(warn)
  if (baseline !== undefined) reportLostPolicies(job, 'warning', baseline)
  await rollout.deploy(false)
  if (baseline === undefined) return
  try {
    const version = await rollout.findNew()
    if (version === undefined) throw new CommandError('it has no function that can be asked')
    const faults = await judge(job, version, baseline)
    printFaults(job, 'warning', faults)
    if (faults.length > 0)
      io.err('With `deployCheck: stop` in the config, such a deployment fails.\n')
    io.out(`Serving now: the new version (${version.name}).\n`)
  } catch (thrown) {
    warn(thrown)
  }
}

async function checkNew(job: Job, rollout: Rollout, baseline: Baseline): Promise<void> {
  const { io } = job
  const version = await rollout.findNew()
  if (version === undefined) {
    const reason = 'the new version is not checked: it has no function that can be asked'
    if (baseline.serving !== undefined) throw new CommandError(reason)
    return io.err(`warning: ${reason}\n`)
  }
  const faults = await judge(job, version, baseline)
  if (faults.length > 0) return stop(job, version, baseline, faults)
  if (version.promote !== undefined) {
    await version.promote()
    // Only now has the role lost the rights that were kept for the previous version.
    const { stopping } = await askAndCompare(job, version, baseline)
    const { promote: _, ...promoted } = version
    if (stopping.length > 0) return stop(job, promoted, baseline, stopping)
  }
  io.out(`Serving now: the new version (${version.name}).\n`)
}

/** Checks the new version. It returns the faults that stop a deployment, and prints the others. */
async function judge(job: Job, version: NewVersion, baseline: Baseline): Promise<Fault[]> {
  const { reply, faults, stopping } = await askAndCompare(job, version, baseline)
  if (reply.state === 'answered') {
    job.io.out(`${summarize(reply.clusters)}\n`)
    for (const note of listUntried(reply.clusters)) job.io.err(`note: ${note}\n`)
  }
  for (const fault of faults.filter((each) => !stopping.includes(each)))
    printFaults(job, LABELS[fault.kind], [fault])
  return stopping
}

async function askAndCompare(job: Job, version: NewVersion, baseline: Baseline) {
  const ask = async () => {
    const reply = await askVersion(version, baseline.questions)
    const faults = compareReplies(baseline.reply, reply)
    const stopping = faults.filter(
      ({ kind }) => kind === 'broken' || (kind === 'rejection' && !job.isForced),
    )
    return { reply, faults, stopping }
  }
  const first = await ask()
  if (first.stopping.length === 0) return first
  // One failed call, or a right that is seconds old, is no reason to stop.
  const isBroken = first.stopping.some(({ kind }) => kind === 'broken')
  if (isBroken && version.settleMs)
    await wait(version.settleMs, job.io.signal).catch(() => undefined)
  refuseInterrupted(job.io.signal)
  return ask()
}

/** Says why the deployment fails, goes back if that is safe, and says which version serves. */
async function stop(
  job: Job,
  version: Omit<NewVersion, 'send'>,
  baseline: Baseline,
  faults: readonly Fault[],
): Promise<never> {
  const { io } = job
  const { serving } = baseline
  printFaults(job, 'error', faults)
  if (faults.some(({ kind }) => kind === 'rejection')) {
    io.err(
      'If those images are meant to be denied, as after a key was revoked, run `npm run deploy -- --force`.\n',
    )
  }
  const revoked = listRevoked(baseline, version)
  const isServing = version.promote === undefined
  const obstacle = isServing ? findObstacle(baseline, version, revoked) : undefined
  if (serving === undefined || obstacle !== undefined) {
    io.err(`The check failed. Serving now: the new version (${version.name}). ${obstacle}\n`)
    throw new CheckFailed()
  }
  if (isServing) await version.goBack?.()
  await reportLosses(job, serving, baseline)
  io.err(`The deployment was stopped. Serving now: the previous version (${serving.name}).\n`)
  if (!isServing) reportRevoked(job, revoked)
  throw new CheckFailed()
}

/** What the serving version accepts and the new one does not. Undefined if the former cannot say. */
function listRevoked(
  { questions, reply }: Baseline,
  { revoked = [] }: Pick<NewVersion, 'revoked'> = {},
): string[] | undefined {
  if (reply?.state !== 'answered' || reply.trusted === undefined) return undefined
  return [...findRevoked(reply.trusted, questions.trusted), ...revoked]
}

/** Why a version that has the traffic keeps it. */
function findObstacle(
  { serving }: Baseline,
  { goBack }: Pick<NewVersion, 'goBack'>,
  revoked: readonly string[] | undefined,
): string | undefined {
  if (serving === undefined) return 'There is no earlier one. Fix the errors, and deploy again.'
  const advice = 'Fix the errors and deploy again, or deploy the previous files.'
  if (goBack === undefined) return advice
  if (revoked === undefined)
    return `The previous one cannot say which keys, tokens and exceptions it would bring back, so it was not restored. ${advice}`
  if (revoked.length === 0) return undefined
  return `The previous one was not restored, because that would bring back ${revoked.join(', ')}. ${advice}`
}

/** The two versions share their rights and stored secrets, so the deployment may have hurt both. */
async function reportLosses(job: Job, serving: Version, { questions, reply }: Baseline) {
  if (reply?.state !== 'answered') return
  try {
    const now = await askVersion(serving, questions)
    const faults = compareReplies(reply, now).filter(({ kind }) => kind === 'broken')
    printFaults(job, 'error: the previous version now fails too', faults)
    if (faults.length === 0) return
    job.io.err(
      'Both versions have lost a right or a stored secret, and no change of version brings that back. Restore it now.\n',
    )
  } catch (thrown) {
    job.io.err(`warning: the previous version could not be asked again: ${explain(job, thrown)}\n`)
  }
}

function reportRevoked({ io }: Job, revoked: readonly string[] | undefined): void {
  if (revoked === undefined) {
    io.err('Any key, token or exception that you have removed still holds.\n')
  } else if (revoked.length > 0) {
    const lines = revoked.map((name) => `  ${name}\n`).join('')
    io.err(`What you have removed or changed still holds until a deployment succeeds:\n${lines}`)
  }
}

/** A tool has failed or was interrupted, perhaps halfway, so the platform is asked what serves. */
async function reportUnfinished(job: Job, rollout: Rollout, baseline: Baseline): Promise<void> {
  if (baseline.serving === undefined) return
  const before = baseline.serving.name
  const now = await rollout.findServing().catch(() => undefined)
  job.io.err(
    `The deployment did not finish. Serving now: ${now?.name ?? 'unknown'}. Serving before: ${before}.\n`,
  )
  if (now === undefined || now.name === before) reportRevoked(job, listRevoked(baseline))
}

function printFaults({ io }: Job, label: string, faults: readonly Fault[]): void {
  for (const { message } of faults) io.err(`${label}: ${message}\n`)
}

/** The reason why a version could not be asked. Rethrows an interruption or a bug. */
function explain({ io }: Job, thrown: unknown): string {
  refuseInterrupted(io.signal)
  if (thrown instanceof AdmissionError) return thrown.message
  throw thrown
}
