import { randomUUID } from 'node:crypto'
import { CommandError } from '#cli/common/errors.ts'
import type { Job } from '../job.ts'
import { ToolFailed } from '../tools.ts'
import { type Place, RELEASE, toList } from './place.ts'

// Helm refuses a second upgrade at the same time, but the Secrets are written before it runs. Two
// deployments could so leave the files of one with the Secrets of the other, which nobody has checked.

const NAME = `${RELEASE}-deploy-lock`
const HOLDER_LABEL = 'countersign.dev/deploy'
const IS_TAKEN = /\(AlreadyExists\)/

/** The lock is a ConfigMap, which whoever may run Helm can create, and only one at a time. */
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
