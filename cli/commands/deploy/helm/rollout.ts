import { CommandError } from '#cli/common/errors.ts'
import { getName } from '#shared/json/fields.ts'
import { isJsonEqual, type JsonObject } from '#shared/json.ts'
import { refuseLockouts } from '../called.ts'
import { isChecked, type Job } from '../job.ts'
import type { NewVersion, Rollout } from '../rollout.ts'
import { createCheckPod, deleteCheckPods, nameCheckPod, waitForCheckPod } from './check-pod.ts'
import { type History, parseManifests, readHistory, readManifests } from './history.ts'
import { findLockouts, listSourceChanges } from './lockouts.ts'
import { RELEASE } from './place.ts'
import { findReadyPods, type ReadyPods, toCalls, toNewCalls } from './pods.ts'
import { listReplacedKeys } from './secrets.ts'
import { connectToPod } from './session.ts'
import { describeOtherUpgrade, planUpgrade, type Release, type Upgrade } from './upgrade.ts'

/**
 * Old and new Pods share the objects of these kinds. A change to one cannot be tried in the check's
 * Pod before the upgrade.
 */
const SHARED_KINDS: readonly unknown[] = ['ServiceAccount', 'NetworkPolicy', 'Certificate']

export interface HelmRollout extends Rollout {
  /** Removes what the deployment has put into the cluster for its own use. */
  close(): Promise<void>
}

/**
 * Checks the new version in a Pod of its own, and then upgrades. If a shared object changes, it
 * upgrades first, and can roll back if the check fails.
 */
export function openHelmRollout(job: Job, release: Release): HelmRollout {
  const { io } = job
  const { place, secrets } = release
  let serving: ReadyPods | undefined
  let history: History | undefined
  let checkPod: string | undefined
  let upgrade: Upgrade | undefined
  let undo: Pick<NewVersion, 'goBack' | 'revoked'> = {}

  const readServing = async () => (await findReadyPods(job, place))?.name
  const findPod = async (which: 'any' | 'newest') => {
    const pod = (await findReadyPods(job, place))?.[which]
    if (pod === undefined) throw new CommandError(`the Deployment ${RELEASE} has no ready Pod`)
    return pod
  }
  const warnOfFailure = (what: string) => (thrown: unknown) => {
    if (!(thrown instanceof CommandError)) throw thrown
    io.err(`warning: ${what}: ${thrown.message}\n`)
  }
  const removeCheckPod = async () => {
    const names = checkPod === undefined ? [] : [checkPod]
    checkPod = undefined
    await deleteCheckPods(job, place, names).catch(
      warnOfFailure("could not delete the check's Pod and its copies of the Secrets"),
    )
  }

  async function deployBeside({ any: servingPod }: ReadyPods, base: History): Promise<void> {
    const objects = parseManifests(await release.render())
    const changes = await secrets.preview()
    const { deployed } = base
    const before = deployed === undefined ? [] : await readManifests(job, place, deployed)
    const change = { before, after: [...objects, ...changes.after], servingPod }
    refuseLockouts(job, await findLockouts(job, place, change))
    for (const what of listSourceChanges(change)) {
      io.err(
        `warning: ${what} changes, and the check cannot tell whether the API servers' addresses are allowed: run \`countersign status\` right afterwards\n`,
      )
    }
    upgrade = planUpgrade(job, release, base, changes)
    undo = {
      revoked: listReplacedKeys(job, changes),
      ...(deployed !== undefined && { goBack: upgrade.goBack }),
    }
    const shared = deployed === undefined ? undefined : findSharedChange(before, objects)
    if (shared !== undefined) {
      io.err(
        `note: the ${shared.kind} ${getName(shared)} changes, so the new version gets traffic before it is checked\n`,
      )
      return upgrade.run()
    }
    checkPod = nameCheckPod()
    await createCheckPod(job, place, checkPod, change.after)
    io.err(`checking the new version in Pod ${checkPod}, which gets no traffic\n`)
  }

  return {
    readServing,

    async findServing() {
      serving = await findReadyPods(job, place)
      if (serving && isChecked(job)) history = await readHistory(job, place)
      if (history?.isPending) throw describeOtherUpgrade(history.latest)
      const ask = connectToPod(job, place, () => findPod('any'))
      return serving && { name: serving.name, ...toCalls(ask) }
    },

    deploy: (keepsServing) =>
      keepsServing && serving && history ? deployBeside(serving, history) : release.upgrade(),

    async findNew() {
      const ask = connectToPod(job, place, () =>
        checkPod === undefined ? findPod('newest') : waitForCheckPod(job, place, checkPod),
      )
      const version: NewVersion = { name: `Pod ${checkPod}`, ...undo, ...toNewCalls(ask) }
      if (checkPod === undefined) {
        const pods = await findReadyPods(job, place)
        return pods?.newest && { ...version, name: pods.newestName }
      }
      version.promote = async () => {
        await removeCheckPod()
        await upgrade?.run()
        version.name = (await findReadyPods(job, place))?.newestName ?? 'no ready Pod'
      }
      return version
    },

    async discard() {
      await removeCheckPod()
      const cancel = async () => {
        if (!upgrade?.hasBegun()) return
        // The upgrade is cancelled only if no new Pod is serving. A new Pod may already refuse a
        // revoked key, which a rollback would make valid again.
        if ((await readServing()) === serving?.name) return upgrade.cancel()
        io.err(
          `warning: the upgrade has begun, and Kubernetes continues it. To roll it back, deploy the previous files.\n`,
        )
      }
      await cancel().catch(warnOfFailure('the unfinished upgrade could not be rolled back'))
    },

    async close() {
      await removeCheckPod()
      await upgrade?.releaseLock().catch(warnOfFailure("could not release this deployment's lock"))
    },
  }
}

/** Finds an object of `SHARED_KINDS` that the upgrade adds, changes or removes. */
function findSharedChange(before: readonly JsonObject[], after: readonly JsonObject[]) {
  const findMissing = (from: readonly JsonObject[], others: readonly JsonObject[]) =>
    from.find(
      (each) =>
        SHARED_KINDS.includes(each.kind) &&
        getName(each) === RELEASE &&
        !others.some((other) => isJsonEqual(each, other)),
    )
  return findMissing(after, before) ?? findMissing(before, after)
}
