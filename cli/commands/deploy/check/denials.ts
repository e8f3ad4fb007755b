import { counted } from '#shared/numbers.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import type { Job } from '../job.ts'
import type { Fault } from './faults.ts'
import type { Denial } from './pods-to-compare.ts'

/** The most workloads that one message names. `audit --policies` lists all of them. */
const MAX_NAMED = 20

/** A workload that the new version denies, or failed to evaluate. */
export interface Outcome extends Partial<Denial> {
  cluster: string
  /** Such as `Deployment shop/web`. */
  workload: string
  /**
   * - `admitted`: the serving version admits the workload.
   * - `unsent`: the webhooks do not send it to the functions today.
   * - `failing`: the serving version does not admit it either, because of an error.
   * - `unasked`: the serving version's verdict is unknown.
   * - `unanswered`: the new version failed to evaluate it.
   */
  state: 'admitted' | 'unsent' | 'failing' | 'unasked' | 'unanswered'
  /**
   * True if the deployment could make this cluster deny more. If false, a missing verdict is only a
   * note, and does not stop the deployment.
   */
  couldDenyMore: boolean
  /** `policy` is a block, and stops the workload for one of its digests. */
  isBlocked?: boolean
  message: string
}

const getKey = ({ cluster, workload }: Outcome) => `${cluster} ${workload}`

/** What a block stops for its digests is only named. Any other denial by a block is a fault. */
export function describeWorkloads(all: readonly Outcome[], job: Job): Fault[] {
  const blocked = all.filter(({ isBlocked }) => isBlocked)
  const notes = groupsOf(blocked, ({ cluster, policy }) => `${cluster} ${policy}`).map(
    (same): Fault => {
      const [{ cluster, policy }] = same
      const names = [...new Set(same.map(({ workload }) => workload))].sort().join(', ')
      const message = `policy ${policy} blocks an image of ${names}. Running Pods keep it until you replace them`
      const unresolved = same.find(({ isRejection, isGone }) => !isRejection && !isGone)
      const advice = unresolved
        ? `. The block also denies the good tags of that repository until you fix this: ${unresolved.message}`
        : ''
      return { kind: 'note', cluster, message: message + advice }
    },
  )
  const others = all.filter(({ isBlocked }) => !isBlocked)
  return [...notes, ...describeFaults(others, job)]
}

/**
 * Warns of workloads whose next images cannot be predicted. A running Pod does not say which image
 * its creator asked for, so a policy that replaces the one that rewrote it cannot be tried on that.
 */
export function describeUnknownImages(cluster: string, workloads: readonly string[]): Fault[] {
  if (workloads.length === 0) return []
  const names = shortenNames([...new Set(workloads)].sort())
  const message = `this deployment edits or removes a MutatingPolicy, and the check cannot tell which images new Pods of ${names} will get, because no template has all their containers. If that policy rewrites images, run \`countersign simulate\` on a Pod with the images that their operators or injectors ask for`
  return [{ kind: 'note', cluster, message }]
}

/** One fault for each cluster, policy and state, with the reason of its first workload. */
function describeFaults(all: readonly Outcome[], job: Job): Fault[] {
  const admitted = new Set(all.filter(({ state }) => state === 'admitted').map(getKey))
  const outcomes = all.filter((each) => each.state === 'admitted' || !admitted.has(getKey(each)))
  return groupsOf(outcomes, ({ cluster, policy, state }) => `${cluster} ${policy} ${state}`).map(
    (same): Fault => {
      const [{ cluster, state, couldDenyMore, policy, message }] = same
      const names = listNames([...new Set(same.map(({ workload }) => workload))], job)
      const toFault = (kind: Fault['kind'], text: string) => ({
        kind,
        cluster,
        message: message ? `${text}: ${message}` : text,
      })
      switch (state) {
        case 'admitted':
          return toFault(
            'denial',
            `policy ${policy} denies ${names}, which the serving version admits`,
          )
        case 'unasked':
          return toFault(
            couldDenyMore ? 'denial' : 'note',
            `policy ${policy} denies ${names}, which the serving version may admit`,
          )
        case 'unsent':
          return toFault(
            'denial',
            `policy ${policy} denies ${names}, which the cluster does not send to the functions yet`,
          )
        case 'failing':
          return toFault('earlier', `neither version admits a new Pod of ${names}`)
        default:
          return toFault(
            couldDenyMore ? 'unknown' : 'note',
            `the new version has not evaluated ${names}`,
          )
      }
    },
  )
}

/**
 * Joins the names, and shortens a long list. With `--force` the list is complete, so that the user
 * sees every workload whose denial is accepted.
 */
export function listNames(names: readonly string[], { config, isForced }: Job): string {
  if (isForced || names.length <= MAX_NAMED) return names.join(', ')
  return `${shortenNames(names)} (\`countersign audit --policies ${config.policies}\` lists them)`
}

function shortenNames(names: readonly string[]): string {
  const named = names.slice(0, MAX_NAMED).join(', ')
  const rest = names.length - MAX_NAMED
  return rest > 0 ? `${named} and ${counted(rest, 'more workload')}` : named
}
