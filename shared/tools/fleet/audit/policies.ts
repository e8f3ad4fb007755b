import { ruleMismatch } from '../../../admission/rule.ts'
import { loadRegex } from '../../../cel/regex/load.ts'
import type { CheckedExpression } from '../../../cel/types.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import { type EngineCall, getPinScope } from '../../../engine/types.ts'
import { AdmissionError } from '../../../errors.ts'
import { findTimeUses } from '../../../policy/analysis/time.ts'
import {
  getSignerSetting,
  isDefaultDeny,
  type SignerSetting,
} from '../../../policy/default-deny.ts'
import { matchesPodCreation, POD_CREATION } from '../../../policy/match.ts'
import { everyExpression } from '../../../policy/prepare.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  policyKey,
} from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import { restoreConditions } from '../../migrated-conditions.ts'
import { getGroupingOptions } from '../../webhook/cluster-options.ts'
import { webhookEnvironment } from '../../webhook/conditions.ts'
import { type Entry, groupIntoEntries } from '../../webhook/entries.ts'
import type { Term } from '../../webhook/platforms.ts'
import { preparePolicies } from '../../webhook/prepare.ts'
import { groupPolicySources, type PolicySource } from '../../webhook/sources.ts'
import type { WebhookOptions } from '../../webhook/types.ts'
import { listNeeds } from '../needs.ts'
import { readsRequest } from './reads.ts'
import type { AuditedPolicy } from './report.ts'
import { AUDIT_SCOPE } from './tags.ts'

/** The part of a cluster's config that an audit depends on. */
export interface AuditedCluster
  extends Pick<
    ClusterConfig,
    | 'name'
    | 'pin'
    | 'api'
    | 'mode'
    | 'policies'
    | 'exceptions'
    | 'platform'
    | 'webhooks'
    | 'replacements'
  > {
  /** What applies to image reviews, if the cluster has them. */
  reviewed?: Pick<AuditedCluster, 'policies' | 'exceptions'> | undefined
  /** For each applied validating webhook, the terms that a platform has added to it. */
  addedTerms?: readonly (readonly Term[])[] | undefined
}

/** A policy as an audit evaluates it. */
export interface PlannedPolicy {
  /** The policy without the match conditions and exceptions that read the user. */
  policy: CompiledPolicy
  /** Whether the user decides the verdict, or only whether the policy applies. */
  readsUser: 'verdict' | 'match' | undefined
}

/** The policies of one cluster. */
export interface AuditPlan {
  /**
   * The policies by key. Those that are not audited are included, because their verifications may
   * satisfy another policy's `required`.
   */
  policies: ReadonlyMap<string, PlannedPolicy>
  /**
   * There is one route for each webhook, because only policies in the same webhook can satisfy each
   * other's `required`. The engine finds the signers of a default-deny policy in other webhooks.
   */
  routes: readonly (Pick<EngineCall, 'scope' | 'granted' | 'signers'> & {
    policies?: readonly string[]
    namespace: string | undefined
  })[]
  /** The webhooks that `kubectl debug` may call. Only a plan of image policies has them. */
  debugRoutes?: AuditPlan['routes']
  exceptions: ReadonlySet<string> | undefined
  signerSetting: SignerSetting
  /** What decides which tags get digests. Only a plan of image policies has it. */
  pinning?: Pick<EngineCall, 'pin'>
  /** The cluster is in audit mode, so none of these policies denies. */
  isAuditOnly?: boolean
}

/** Selects a cluster's image policies, and groups them as its webhooks do. */
export async function planAudit(
  all: readonly CompiledPolicy[],
  cluster: AuditedCluster,
): Promise<AuditPlan> {
  const own = all.filter(
    (policy) => isImagePolicy(policy) && (cluster.policies?.includes(policyKey(policy)) ?? true),
  )
  const exceptions = cluster.exceptions && new Set(cluster.exceptions)
  const { sources } = groupPolicySources(own)
  const options = getPlanOptions(cluster)
  const environment = webhookEnvironment(undefined, await loadRegex())
  const prepared = await preparePolicies(sources, environment, options, { notes: [], errors: [] })
  const entries = await groupIntoEntries(prepared)
  const listRoutes = (isAudited: (policy: CompiledPolicy) => boolean) =>
    entries.flatMap((entry) =>
      // A policy that does not run at admission must not satisfy the `required` of one that does.
      [...grouped(entry.sources, ({ base }) => base.admission).values()]
        .filter((some) => some.some(({ base }) => isAudited(base)))
        .map((some) => ({
          scope: entry.identity.route,
          policies: some.map(({ base }) => base.name),
          signers: (entry.signers ?? listSeparated(entry, some))?.map(({ key }) => key),
          namespace: some[0].base.namespace,
        })),
    )
  return {
    policies: new Map(sources.map(({ key, base }) => [key, planPolicy(base, exceptions)])),
    routes: listRoutes((policy) => whySkipped(policy) === undefined),
    debugRoutes: listRoutes(coversDebugContainers),
    exceptions,
    signerSetting: getSignerSetting(cluster),
    pinning: getPinning(cluster),
  }
}

export function getPinning(cluster: AuditedCluster): NonNullable<AuditPlan['pinning']> {
  return { pin: getPinScope(cluster) }
}

/**
 * A default-deny policy with `admission: false` gets a route apart from the policies that run at
 * admission. Their signatures still count for it, so its route names all policies of the webhook.
 */
function listSeparated({ sources }: Entry, some: readonly PolicySource[]) {
  const isSeparated = some.some(({ base }) => base.admission === false && isDefaultDeny(base))
  return isSeparated ? sources : undefined
}

/** What decides how a cluster's policies are grouped, and which of them count as signers. */
export function getPlanOptions(cluster: AuditedCluster): WebhookOptions {
  const { namespaceSelector, objectSelector, forceIgnore } = cluster.webhooks ?? {}
  return {
    ...getGroupingOptions(cluster),
    ...(namespaceSelector && { namespaceSelector }),
    ...(objectSelector && { objectSelector }),
    ...(forceIgnore && { forceIgnore }),
  }
}

/** Lists the calls of the engine that stand for the plan's webhooks, for a request in this namespace. */
export function listCalls(
  plan: AuditPlan,
  namespace: string | undefined,
  signal: AbortSignal,
  routes = plan.routes,
): EngineCall[] {
  const common = getCommonCall(plan, signal)
  return routes.flatMap(({ namespace: only = namespace, ...route }) =>
    only === namespace ? { ...common, ...route } : [],
  )
}

export function getCommonCall(
  { exceptions, signerSetting }: AuditPlan,
  signal: AbortSignal,
): Omit<EngineCall, 'scope'> {
  const call = { cluster: AUDIT_SCOPE, policies: [], signal, ...signerSetting }
  return { ...call, ...(exceptions && { exceptions }) }
}

export function planPolicy(loaded: CompiledPolicy, enabled?: ReadonlySet<string>): PlannedPolicy {
  const written = restoreConditions(loaded)
  const readsUser = (expression: CheckedExpression) => readsRequest(expression, 'userInfo')
  const isForAnyUser = ({ expression }: { expression: CheckedExpression }) => !readsUser(expression)
  const exceptions = written.exceptions.filter(({ name }) => enabled?.has(name) ?? true)
  const policy = {
    ...written,
    matchConditions: written.matchConditions.filter(isForAnyUser),
    exceptions: exceptions.filter(({ matchConditions }) => matchConditions.every(isForAnyUser)),
  }
  const validations = policy.validations.map(({ expression }) => ({ expression }))
  if (everyExpression({ ...policy, validations, auditAnnotations: [] }).some(readsUser))
    return { policy, readsUser: 'verdict' }
  const isWidened =
    policy.matchConditions.length < written.matchConditions.length ||
    policy.exceptions.length < exceptions.length
  return { policy, readsUser: isWidened ? 'match' : undefined }
}

/** Why an audit leaves a policy out, if it does. */
export function whySkipped(policy: CompiledPolicy): string | undefined {
  const { background, matchConstraints } = policy
  // A new Pod is mutated whatever the policy says about the background.
  if (isMutatingKind(policy.kind))
    return matchesPodCreation(matchConstraints)
      ? undefined
      : 'it does not match the creation of Pods'
  if (background === false) return 'evaluation.background.enabled is false'
  if (!isImagePolicy(policy))
    return listNeeds([policy]).length > 0 ? undefined : 'it does not match the creation of objects'
  if (matchesPodCreation(matchConstraints)) return undefined
  const rest = coversDebugContainers(policy) ? ', and covers only debug containers' : ''
  return `it does not match the creation of Pods${rest}`
}

/** True if an audit evaluates this policy on running debug containers. */
export function coversDebugContainers({ background, matchConstraints }: CompiledPolicy): boolean {
  const target = {
    ...POD_CREATION,
    operation: 'UPDATE',
    subresource: 'ephemeralcontainers',
  } as const
  return (
    background !== false &&
    matchConstraints.resourceRules.some((rule) => ruleMismatch(rule, target) === undefined)
  )
}

/** Throws `CONFIG_INVALID` if there are policies and all are left out: nothing would be checked. */
export function refuseIfAllSkipped(plans: readonly AuditPlan[]): void {
  const policies = plans.flatMap((plan) => [...plan.policies])
  if (policies.length === 0 || plans.some(({ routes }) => routes.length > 0)) return
  const reasons = policies.map(([key, { policy }]) => `${key}: ${whySkipped(policy)}`)
  const message = `none of the cluster's policies can be audited (${reasons.join('; ')})`
  throw new AdmissionError('CONFIG_INVALID', message)
}

export function describePolicy(policy: CompiledPolicy): AuditedPolicy {
  const { kind, validationActions, category, severity } = policy
  const skipped = whySkipped(policy)
  const marks = policy.admission === false && { isBackgroundOnly: true as const }
  const time = !skipped && hasUnforeseenTime(policy) && { hasUnforeseenTime: true as const }
  return {
    key: policyKey(policy),
    kind,
    validationActions,
    category,
    severity,
    skipped,
    ...marks,
    ...time,
  }
}

/** True if the time decides whether the policy applies, or is not only compared. */
function hasUnforeseenTime(policy: CompiledPolicy): boolean {
  if (isMutatingKind(policy.kind)) return false
  const matching = {
    ...policy,
    variables: [],
    attestors: [],
    validations: [],
    auditAnnotations: [],
  }
  return (
    findTimeUses(policy) === undefined ||
    everyExpression(matching).some(({ needs }) => needs.includes('time'))
  )
}
