import type { Phase } from '../../../../admission/response.ts'
import type { ClusterPolicies } from '../../../../deployment/deployment.ts'
import { AUDIT_NOT_LOADED, AUDIT_STALE_WEBHOOK } from '../../../../policy/decide.ts'
import { withUrlRange } from '../../../../policy/mutation/url-range.ts'
import {
  isImageScope,
  isMutatingScope,
  POLICY_KINDS,
  POLICY_SCOPES,
  toClusterScope,
} from '../../../../policy/types.ts'
import { findShortName } from '../../../../policy/url-short-name.ts'
import type { AcceptedResponse } from '../../../apiserver/webhooks/accepted.ts'
import { distinct } from '../../../grouped.ts'
import { readSegments, type WebhookUrl } from '../../../webhook/url.ts'
import { fail, type Problem } from '../problems.ts'

/**
 * One URL names at most this many policies. At 253 characters each, it then stays within the limits
 * of gateways.
 */
const NAMES_AT_ONCE = 16

export interface NamedPolicies {
  scope: keyof ClusterPolicies['names']
  names: readonly string[]
  /** The URL's last segment. */
  hashes?: string | undefined
}

/** Sends a Pod without an image to the URL with these names. A string says why there is no usable response. */
export type Ask = (phase: Phase, named: NamedPolicies) => Promise<AcceptedResponse | string>

export function listNamedPolicies(names: ClusterPolicies['names']): NamedPolicies[] {
  return Object.values(POLICY_SCOPES).map((scope) => ({ scope, names: [...names[scope]] }))
}

/** A URL with a short name, and the function that it calls. */
export interface ShortUrl extends NamedPolicies {
  phase: Phase
}

export function listShortUrls(urls: readonly WebhookUrl[]): ShortUrl[] {
  return distinct(
    urls.flatMap((url): ShortUrl | [] => {
      const segments = readSegments(url)
      const name = findShortName(segments)
      return name
        ? { phase: url.phase, scope: url.scope, names: [name], hashes: segments.hashes }
        : []
    }),
  )
}

/** Finds a short name that the functions neither know nor take for that of a stale webhook. */
export async function tryShortUrls(
  urls: readonly ShortUrl[],
  ask: Ask,
): Promise<Problem | undefined> {
  for (const url of urls) {
    const { lacking, isEvaluated } = await findUndeployed([url], () => ask(url.phase, url))
    if (isEvaluated || lacking?.length === 0) continue
    const message = `the ${url.phase} function does not know the short name that stands for the policies of a new webhook, because it has other policies; that webhook would deny everything`
    return fail('other-policies', message, 'deploy first')
  }
  return undefined
}

/**
 * Returns the phase that denies requests for the policies of a scope. Its function is the one that
 * reports whether any of those policies is not deployed.
 */
export function getDecidingPhase(scope: NamedPolicies['scope']): Phase {
  return POLICY_KINDS[toClusterScope(scope)].decidingPhase
}

/**
 * Adds the hashes as the URL's last segment. For MutatingPolicies, the segment also says that this
 * one webhook runs all of them.
 */
export function withHashes(named: NamedPolicies, hashes: string): NamedPolicies {
  const range = { isFirst: true, next: undefined, isReinvoked: false, others: '0' }
  return { ...named, hashes: isMutatingScope(named.scope) ? withUrlRange(hashes, range) : hashes }
}

/**
 * Tries one URL for each scope of the cluster's ValidatingPolicies and MutatingPolicies. A gateway
 * may lack these routes, although it serves those of image policies.
 */
export async function* tryRoutes(
  groups: readonly NamedPolicies[],
  ask: Ask,
): AsyncIterable<{ route: string; problem?: Problem }> {
  for (const { scope, names } of groups) {
    if (isImageScope(scope) || names.length === 0) continue
    const phase = getDecidingPhase(scope)
    const route = `/${scope}/${phase}`
    const response = await ask(phase, { scope, names: names.slice(0, 1) })
    if (typeof response !== 'string') yield { route }
    else {
      const message = `${route} is not served (${response}), so every call of its webhooks would fail`
      const fix = `deploy this version, and have a gateway route POST /v1/{cluster}/{token}${route} and all below it to the ${phase} function (docs/reference/formats.md#routes)`
      yield { route, problem: fail('functions-down', message, fix) }
    }
  }
}

/** Returns the path of a webhook's URL, which contains the token. */
export function getWebhookPath(
  cluster: string,
  token: string,
  phase: string,
  { scope, names, hashes }: NamedPolicies = { scope: 'ivpol', names: [] },
): string {
  return [
    '/v1',
    cluster,
    token,
    scope,
    phase,
    ...names.concat(hashes ?? []).map(encodeURIComponent),
  ].join('/')
}

export const POLICIES_UNKNOWN = 'the validate function did not report its policies'

/** Each missing policy takes about two requests to find, and a project may have added a thousand. */
const MAX_LACKING = 20

export interface Undeployed {
  /**
   * The policies that are not deployed. Absent if a response was unusable, so that it is unknown.
   */
  lacking?: string[]
  /** The search ended at `MAX_LACKING` policies, so more may be missing. */
  isPartial?: true
  /**
   * The functions treated a URL as that of a stale webhook, and evaluated all their policies
   * instead of denying.
   */
  isEvaluated: boolean
}

/**
 * Finds the policies that the functions lack. A response says only that some name is missing, so
 * such a list of names is halved and asked about again.
 */
export async function findUndeployed(
  groups: readonly NamedPolicies[],
  ask: Ask,
): Promise<Undeployed> {
  const lacking: string[] = []
  let isEvaluated = false
  const open = groups.filter(({ names }) => names.length > 0)
  for (let named = open.shift(); named !== undefined; named = open.shift()) {
    if (lacking.length >= MAX_LACKING) return { lacking, isPartial: true, isEvaluated }
    const { scope, names } = named
    if (names.length <= NAMES_AT_ONCE) {
      const response = await ask(getDecidingPhase(scope), named)
      if (typeof response === 'string') return { isEvaluated }
      const { auditAnnotations, status } = response
      const hasFailed = Number(status?.code ?? 0) >= 429
      isEvaluated ||= !hasFailed && auditAnnotations[AUDIT_STALE_WEBHOOK] !== undefined
      const hasAll = auditAnnotations[AUDIT_NOT_LOADED] === undefined
      if (hasAll && hasFailed) return { isEvaluated }
      if (hasAll) continue
    }
    const half = names.length >> 1
    if (half === 0) lacking.push(...names)
    else
      open.unshift(
        { ...named, names: names.slice(0, half) },
        { ...named, names: names.slice(half) },
      )
  }
  return { lacking, isEvaluated }
}
