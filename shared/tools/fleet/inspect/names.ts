import type { Phase } from '../../../admission/response.ts'
import type { ClusterPolicies } from '../../../deployment/deployment.ts'
import { AUDIT_NOT_LOADED, AUDIT_STALE_WEBHOOK } from '../../../policy/decide.ts'
import { withUrlRange } from '../../../policy/mutation/url-range.ts'
import { isMutatingScope, POLICY_SCOPES } from '../../../policy/types.ts'
import type { AcceptedResponse } from '../../apiserver/webhooks/accepted.ts'

/** Policy names per request: at 253 characters each, the URL stays within gateway limits. */
const NAMES_AT_ONCE = 16

export interface NamedPolicies {
  scope: keyof ClusterPolicies['names']
  names: readonly string[]
  /** The URL's last segment under `staleWebhooks: evaluate`. */
  hashes?: string | undefined
}

export function listNamedPolicies(names: ClusterPolicies['names']): NamedPolicies[] {
  return Object.values(POLICY_SCOPES).map((scope) => ({ scope, names: [...names[scope]] }))
}

/** The function that denies for the policies of a scope, and so tells which of them it lacks. */
export function getDecidingPhase(scope: NamedPolicies['scope']): Phase {
  return isMutatingScope(scope) ? 'mutate' : 'validate'
}

/** Adds the URL's last segment. MutatingPolicies get the range of a webhook that is their only one. */
export function withHashes(named: NamedPolicies, hashes: string): NamedPolicies {
  const range = { isFirst: true, next: undefined, isReinvoked: false, others: '0' }
  return { ...named, hashes: isMutatingScope(named.scope) ? withUrlRange(hashes, range) : hashes }
}

/**
 * One URL for each scope of the cluster's ValidatingPolicies and MutatingPolicies. A gateway or a
 * deployment from before that kind lacks these routes, although it answers those of image policies.
 */
export function listRouteProbes(names: ClusterPolicies['names']): NamedPolicies[] {
  return (['vpol', 'nvpol', 'mpol', 'nmpol'] as const)
    .map((scope) => ({ scope, names: [...names[scope]].slice(0, 1) }))
    .filter((named) => named.names.length > 0)
}

export function describeMissingRoute(
  scope: NamedPolicies['scope'],
  reason: string,
): { found: string; fix: string } {
  const phase = getDecidingPhase(scope)
  return {
    found: `/${scope}/${phase} is not served (${reason}), so every call of its webhooks would fail`,
    fix: `deploy this version, and have a gateway route POST /v1/{cluster}/{token}/${scope}/${phase} and all below it to the ${phase} function (docs/reference/formats.md#routes)`,
  }
}

/** The path of a webhook below the endpoint. It contains the token. */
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

/**
 * The policy names that the deciding function lacks, or undefined if that cannot be determined. The
 * function only signals that some name is missing, so failing groups are bisected. `validate` sends
 * a review to the URL with these names, and gives undefined for an unusable response.
 */
export async function findUndeployed(
  groups: readonly NamedPolicies[],
  validate: (named: NamedPolicies) => Promise<AcceptedResponse | undefined>,
): Promise<string[] | undefined> {
  const lacking: string[] = []
  const open = groups.filter(({ names }) => names.length > 0)
  for (const named of open) {
    const { names } = named
    const isFine = names.length <= NAMES_AT_ONCE && hasAll(await validate(named))
    if (isFine === undefined) return undefined
    if (isFine) continue
    const half = names.length >> 1
    if (half === 0) lacking.push(...names)
    else
      open.push({ ...named, names: names.slice(0, half) }, { ...named, names: names.slice(half) })
  }
  return lacking
}

/** True if the functions took the URL for a stale webhook's, and evaluated all their policies. */
export function isEvaluatedAsStale({ auditAnnotations, status }: AcceptedResponse): boolean {
  return auditAnnotations[AUDIT_STALE_WEBHOOK] !== undefined && Number(status?.code ?? 0) < 429
}

function hasAll(response: AcceptedResponse | undefined): boolean | undefined {
  if (response === undefined) return undefined
  if (response.auditAnnotations[AUDIT_NOT_LOADED] !== undefined) return false
  return Number(response.status?.code ?? 0) >= 429 ? undefined : true
}
