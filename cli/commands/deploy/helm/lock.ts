import { randomUUID } from 'node:crypto'
import { CommandError } from '#cli/common/errors.ts'
import type { Job } from '../job.ts'
import { ToolFailed } from '../tools.ts'
import { type Place, RELEASE, toList } from './place.ts'

// Helm refuses concurrent upgrades, but the Secrets are written before Helm runs. Without this
// lock, one deployment's files could end up with another's Secrets, a combination that nobody has
// checked.

const NAME = `${RELEASE}-deploy-lock`
const HOLDER_LABEL = 'countersign.dev/deploy'
const IS_TAKEN = /\(AlreadyExists\)/

/**
 * The lock is a ConfigMap: anybody who may run Helm can create one, and creating it a second time
 * fails.
 */
export function openLock({ tools }: Job, place: Place) {
  const holder = randomUUID()
  let mayHold = false
  return {
    async take(): Promise<void> {
      const metadata = { name: NAME, labels: { [HOLDER_LABEL]: holder } }
      const { input } = toList([{ apiVersion: 'v1', kind: 'ConfigMap', metadata }])
      // An interruption can end kubectl after the cluster has created the lock.
      mayHold = true
      try {
        const create = ['create', '--filename=-', ...place.kubectl]
        await tools.runQuietly('kubectl', create, { input, expected: IS_TAKEN })
      } catch (thrown) {
        if (!(thrown instanceof ToolFailed && IS_TAKEN.test(thrown.stderr))) throw thrown
        throw new CommandError(
          `another deployment is upgrading the release: wait until it has ended. If it was killed, run \`kubectl delete configmap ${NAME} ${place.kubectl.join(' ')}\``,
        )
      }
    },

    /** Deletes the lock if it is this command's. It works after an interruption too. */
    async release(): Promise<void> {
      if (!mayHold) return
      const command = ['delete', 'configmaps', `--selector=${HOLDER_LABEL}=${holder}`]
      await tools.read('kubectl', [...command, ...place.kubectl], { cleansUp: true })
      mayHold = false
    },
  }
}
