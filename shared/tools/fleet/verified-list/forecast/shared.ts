import type { UserInfo } from '../../../../admission/types.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import type { JsonObject } from '../../../../json.ts'
import { loadRuntime, preparePolicy } from '../../../../policy/prepare.ts'
import { createView } from '../../../../policy/request-view.ts'
import type { CompiledException, CompiledPolicy } from '../../../../policy/types.ts'
import type { MappedTag } from '../../../webhook/digest-map/format.ts'
import { JOBS, PODS, readObject } from '../../audit/objects/stored.ts'
import { type Entry, formatEnd } from '../role.ts'
import type { EntryVerdict } from '../verdicts.ts'
import type { ListLookup, Presence } from './lookup.ts'
import { type Block, type Risk, toBlock, toRisk } from './reasons.ts'

// These are the parts that the forecasts for image policies and for ValidatingPolicies share.

/** What a refresh knows before it writes the role. */
export interface Refreshed {
  entries: readonly Entry[]
  /** The tags that the digest map will have. Absent if the refresh does not write it. */
  mapped?: readonly MappedTag[] | undefined
  /** By `getEntryKey`. These entries are not verified again. */
  verdicts: ReadonlyMap<string, EntryVerdict>
  /** The most workloads times policies that may be counted. */
  maxChecks?: number | undefined
}

export interface ForecastRun {
  cluster: ClusterConfig
  lookup: ListLookup
  refreshed?: Refreshed | undefined
  /** The cluster has no digest map, and is new enough for one. */
  mayAddMap: boolean
  /** Epoch milliseconds. */
  now: number
  /** When an entry that is renewed now expires, epoch milliseconds. No outage is covered past that. */
  until: number
}

/** What would stop a new Pod or Job during an outage (`blocks`), and what may soon (`risks`). */
export interface Forecast {
  blocks: Block[]
  risks?: Risk[]
}

/** Explains why the cluster still calls the webhook for a request that passes the policies. */
export function explainPresence(presence: Presence, { cluster }: ForecastRun): Block[] {
  return presence === 'listed' || presence === 'unread' ? [] : [toBlock(presence, cluster.name)]
}

/**
 * Lists the exceptions whose match conditions hold for a new Pod or Job, whether or not they name
 * any of its images.
 */
export type ExceptionFinder = (object: JsonObject, user: UserInfo) => CompiledException[]

export async function createExceptionFinder(
  policies: readonly CompiledPolicy[],
  { cluster, now }: ForecastRun,
): Promise<ExceptionFinder> {
  const prepared = await Promise.all(
    policies
      .filter(({ exceptions }) => exceptions.length > 0)
      .map(async (policy) => preparePolicy(policy, await loadRuntime(policy))),
  )
  return (object, userInfo) => {
    const { request } = readObject(object, object.kind === 'Job' ? JOBS : PODS)
    const view = createView({ ...request, userInfo })
    return prepared.flatMap(({ policy, exceptions }) =>
      policy.exceptions.filter(({ name }) => {
        const isEnabled = cluster.exceptions?.includes(name) ?? true
        const status = isEnabled && exceptions?.about(view, now, new Set([name])).status
        return status === 'skipped' || status === 'partial'
      }),
    )
  }
}

/**
 * Describes the risk for a request that skips the webhook only because of an exception that expires
 * within `validHours`.
 */
export function describeEnding(
  applying: readonly CompiledException[],
  { cluster, until }: ForecastRun,
): Risk {
  const ending = applying.flatMap(({ name, expiresAt }) =>
    expiresAt !== undefined && expiresAt < until
      ? `${name} expires at ${formatEnd(expiresAt)}`
      : [],
  )
  return toRisk('exception-ends', cluster.name, [...new Set(ending)].join(', '))
}
