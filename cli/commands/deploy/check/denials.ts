import { counted } from '#shared/numbers.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import type { Job } from '../job.ts'
import type { Fault } from './faults.ts'

/** Workloads that one line names. The what-if of `audit` lists all of them. */
const MAX_NAMED = 20

/** A workload that the new version denies, or about which it has said nothing. */
export interface Outcome {
  cluster: string
  /** Such as `Deployment shop/web`. */
  workload: string
  /**
   * The serving version has `admitted` it, is `failing` for it, or could not say (`unasked`).
   * `unsent`: the webhooks do not send it today. `unanswered`: the new version has evaluated nothing.
   */
  state: 'admitted' | 'unsent' | 'failing' | 'unasked' | 'unanswered'
  /** The deployment could deny more in this cluster. Otherwise only a certain denial stops it. */
  couldDenyMore: boolean
  policy?: string
  message: string
}

/** One fault for each cluster, policy and state, with the reason of its first workload. */
export function describeWorkloads(all: readonly Outcome[], job: Job): Fault[] {
  const getKey = ({ cluster, workload }: Outcome) => `${cluster} ${workload}`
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

/** `--force` accepts only what was named, so it gets the whole list. */
function listNames(names: readonly string[], { config, isForced }: Job): string {
  if (isForced || names.length <= MAX_NAMED) return names.join(', ')
  const named = names.slice(0, MAX_NAMED).join(', ')
  const more = counted(names.length - MAX_NAMED, 'more workload')
  return `${named} and ${more} (\`countersign audit --policies ${config.policies}\` lists them)`
}
