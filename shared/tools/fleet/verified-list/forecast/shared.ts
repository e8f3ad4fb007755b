import type { UserInfo } from '../../../../admission/types.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import type { JsonObject } from '../../../../json.ts'
import { loadRuntime, preparePolicy } from '../../../../policy/prepare.ts'
import { createView } from '../../../../policy/request-view.ts'
import type { CompiledException, CompiledPolicy } from '../../../../policy/types.ts'
import { listImages } from '../../../pod-images.ts'
import type { ImageList, VerifiedList } from '../../../webhook/verified-list/lists.ts'
import { findAskedHash } from '../../../webhook/verified-list/read.ts'
import { JOBS, PODS, readObject } from '../../audit/objects/stored.ts'
import { listVerifiedListConditions } from '../conditions.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import { isHashCompatible } from '../hashes.ts'
import { formatEnd, getEntryKey } from '../role.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import type { Applied } from './applied.ts'
import { type Block, type Risk, toRisk } from './reasons.ts'
import type { Call } from './server.ts'

// These are the parts that the explanations for image policies and for ValidatingPolicies share.

export interface ExplainRun {
  cluster: ClusterConfig
  lists: readonly ImageList[]
  /** The cluster's default-deny policy, if it has one that denies. */
  defaultDeny: CompiledPolicy | undefined
  findPresence: ReturnType<typeof createPresenceFinder>
  /** Names the exceptions that exempt a tag of the Pod only as long as it does not move. */
  findTagExceptions(tag: string, creation: Creation): Promise<string[]>
  /** The cluster has no digest map, and is new enough for one. */
  mayAddMap: boolean
  /** Epoch milliseconds. */
  now: number
  /** When an entry that is renewed now expires, epoch milliseconds. No outage is covered past that. */
  until: number
}

/** A new Pod or Job, and who creates it. */
export interface Creation {
  workload: ReplacedWorkload
  pod: ExpectedPod
  user: UserInfo
}

/** Knows the webhooks of one verified list. */
export interface ListExplainer {
  policies: readonly CompiledPolicy[]
  isOfImages: boolean
  /** Says why the API server has called such a webhook. */
  explain(creation: Creation, call: Call): Promise<Block[]>
  /** Says why it may soon call one that it has skipped. */
  findRisks(creation: Creation): Promise<Risk[]>
}

/**
 * Returns a function that says why a webhook was called for a request which the project's files let
 * through under the entry `name`. It gives undefined if the list and the webhook are not the cause.
 */
export function createPresenceFinder({ entries, listFault }: Applied) {
  const keys = new Set(entries.map(getEntryKey))
  return (list: VerifiedList, name: string, { webhook }: Call) => {
    if (listFault === 'no-list') return listFault
    const asked = listVerifiedListConditions([{ webhooks: [webhook] }])
      .flatMap((expression) => findAskedHash(expression) ?? [])
      .filter((hash) => isHashCompatible(hash, list))
    if (asked.length === 0) return 'not-asked'
    if (listFault) return listFault
    // An older hash may need other entries.
    if (!asked.includes(list.hash)) return 'not-synced'
    return keys.has(getEntryKey({ hash: list.hash, name })) ? undefined : 'not-listed'
  }
}

/**
 * Lists the exceptions whose match conditions hold for a new Pod or Job, whether or not they name
 * any of its images.
 */
export type ExceptionFinder = (object: JsonObject, user: UserInfo) => CompiledException[]

export async function createExceptionFinder(
  policies: readonly CompiledPolicy[],
  { cluster, now }: ExplainRun,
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
  { cluster, until }: ExplainRun,
): Risk {
  const ending = applying.flatMap(({ name, expiresAt }) =>
    expiresAt !== undefined && expiresAt < until
      ? `${name} expires at ${formatEnd(expiresAt)}`
      : [],
  )
  return toRisk('exception-ends', cluster.name, [...new Set(ending)].join(', '))
}

/** The tags for which the list's mutating webhook, or its twin, gets this Pod even if it is listed. */
export function listExemptTags({ exemptTags }: ImageList, pod: JsonObject): string[] {
  return exemptTags ? [...new Set(listImages(pod))].filter((image) => !image.includes('@')) : []
}
