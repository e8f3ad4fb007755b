import { CommandError } from '#cli/common/errors.ts'
import { isJsonEqual } from '#shared/json.ts'
import type { Job } from '../job.ts'
import { type History, readHistory } from './history.ts'
import { openLock } from './lock.ts'
import { type Place, RELEASE } from './place.ts'
import type { SecretChanges, Secrets } from './secrets.ts'

export interface Release {
  place: Place
  secrets: Secrets
  /** The manifests that `upgrade` would apply. */
  render(): Promise<string>
  /** Writes the Secrets, and runs Helm. */
  upgrade(): Promise<void>
}

export type Upgrade = ReturnType<typeof planUpgrade>

/**
 * Plans one upgrade of a running release. `base` is its history and `changes` are the changes to
 * its Secrets, both as they were read before the check.
 */
export function planUpgrade(job: Job, release: Release, base: History, changes: SecretChanges) {
  const { io, tools } = job
  const { place, secrets } = release
  const lock = openLock(job, place)
  let hasBegun = false

  // Helm's own wait may end while old Pods still serve, and the user may have turned it off.
  const waitForPods = () =>
    tools.read('kubectl', ['rollout', 'status', `deployment/${RELEASE}`, ...place.kubectl])

  /** Throws unless Helm is idle, and has made this many revisions since the check began. */
  async function expectRevisions(count: number): Promise<void> {
    const { latest, isPending } = await readHistory(job, place)
    if (isPending || latest !== base.latest + count) throw describeOtherUpgrade(latest)
  }

  async function rollBack(): Promise<void> {
    const command = ['rollback', RELEASE, `${base.deployed}`, ...place.helm]
    await tools.read('helm', command, { cleansUp: true })
    io.err(`Helm has gone back to revision ${base.deployed} of ${RELEASE}.\n`)
  }

  return {
    hasBegun: () => hasBegun,
    releaseLock: lock.release,

    /** Returns once only the new Pods are ready. Throws if the release is no longer the one that was compared. */
    async run(): Promise<void> {
      await lock.take()
      await expectRevisions(0)
      if (!isJsonEqual((await secrets.preview()).before, changes.before))
        throw new CommandError(
          'somebody else has changed the Secrets in the meantime: deploy again',
        )
      hasBegun = true
      await release.upgrade()
      await waitForPods()
      await expectRevisions(1)
    },

    /** Restores the Secrets and the revision from before, and waits for their Pods. */
    async goBack(): Promise<void> {
      hasBegun = false
      await expectRevisions(1)
      await secrets.restore(changes.before)
      await rollBack()
      await waitForPods()
    },

    /**
     * Rolls back an upgrade whose Pods have never served, so that none of them starts to serve
     * later.
     */
    async cancel(): Promise<void> {
      // The TLS Secret is not restored: the old Pods already serve the new certificate, and the old
      // key may have been revoked.
      await secrets.restore(changes.before.filter(({ type }) => type !== 'kubernetes.io/tls'))
      // Helm may have failed before it made a revision, or have gone back by itself with --atomic.
      const { latest } = await readHistory(job, place)
      if (latest === base.latest + 1 && base.deployed !== undefined) await rollBack()
    },
  }
}

export function describeOtherUpgrade(revision: number): CommandError {
  return new CommandError(
    `revision ${revision} of the release ${RELEASE} was not created by this deployment. Look it up in \`helm history\`, merge its changes into your files, and deploy again. If the revision stays pending because Helm was killed, run \`helm rollback\``,
  )
}
