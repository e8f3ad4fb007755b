import type { UserInfo } from '../../../../admission/types.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import type { JsonObject } from '../../../../json.ts'
import { loadRuntime, preparePolicy } from '../../../../policy/prepare.ts'
import { createView } from '../../../../policy/request-view.ts'
import type { CompiledException, CompiledPolicy } from '../../../../policy/types.ts'
import { JOBS, PODS, readObject } from '../../audit/objects/stored.ts'
import { formatEnd } from '../role.ts'
import type { ListLookup, Presence } from './lookup.ts'
import { type Block, type Risk, toBlock, toRisk } from './reasons.ts'

// These are the parts that the forecasts for image policies and for ValidatingPolicies share.

export interface ForecastRun {
  cluster: ClusterConfig
  lookup: ListLookup
  /** Epoch milliseconds. */
  now: number
  /** When an entry that is renewed now expires, epoch milliseconds. No outage is covered past that. */
  until: number
}

/** What stops a creation during an outage, and what soon may. */
export interface Forecast {
  blocks: Block[]
  risks?: Risk[]
}

/** The reason why the cluster does not skip a creation that passes. */
export function explainPresence(presence: Presence, { cluster }: ForecastRun): Block[] {
  return presence === 'listed' || presence === 'unread' ? [] : [toBlock(presence, cluster.name)]
}

/** Lists the exceptions whose conditions hold for a creation. They need not name any of its images. */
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

/** For a creation that is skipped now, and no longer once the list's hours are over. */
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
