import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import { configurationName, DEFAULT_BASE_NAME, lastConfigurationName } from '../../webhook/names.ts'
import { whySkipped } from '../audit/policies.ts'
import { AUDIT_RESOURCES } from '../audit/resources.ts'
import {
  getCollection,
  MUTATING,
  RESOURCES,
  SYNC_RULES,
  VALIDATING,
} from '../inspect/cluster/objects.ts'
import { isTooWide, listNeeds, listParentNeeds, type ResourceNeed } from '../needs.ts'
import {
  type RbacRule,
  READ_REPORTS_RULES,
  SINK_CLUSTER_REPORTS_RULES,
  SINK_EVENTS_RULES,
  SINK_REPORTS_RULES,
  WRITE_CLUSTER_REPORTS_RULES,
  WRITE_REPORTS_RULES,
} from '../reports/rights.ts'
import type { Grant, Rights, Rule } from './account.ts'
import { MAP_RULES } from './digest-map.ts'
import { ENTRIES_RULE, LIST_RULES, VERIFIED_LIST_SUFFIX } from './verified-list.ts'

export const CONTROLLER_TASKS = ['sync', 'audit', 'reports', 'replacements'] as const

export type ControllerTask = (typeof CONTROLLER_TASKS)[number]

/** `events` is the task of the `kubernetes` event sink. */
type RbacTask = ControllerTask | 'events'

export interface RbacOptions {
  tasks: readonly RbacTask[]
  webhooks: { baseName?: string; companion?: boolean }
  /** Whether the cluster has `replacements`. */
  hasList: boolean
  /** Whether it has `replacements.tags`. */
  hasMap: boolean
  /** Where sync and a refresh may create their dry-run Pod. RBAC cannot limit a right to dry runs. */
  testNamespace: string
  /** Whether the event sink writes reports too. */
  sinkReports: boolean
  /** The cluster's policies. ValidatingPolicies need rights on what they match. */
  policies: readonly CompiledPolicy[]
}

/** The least rights for these tasks. */
export function getTaskRights(options: RbacOptions): Rights {
  const { tasks, testNamespace } = options
  const all = tasks.flatMap((task) => getRules(task, options))
  const common = [...new Map(all.map((rule) => [JSON.stringify(rule), rule])).values()]
  const needs = grouped(listTaskNeeds(options).filter(isGranted), ({ policy }) => policy.namespace)
  const verb = tasks.includes('events') ? 'get' : 'list'
  const rules = [...common, ...toMissingRules(needs.get(undefined) ?? [], verb, common)]
  const inNamespaces = [...needs].flatMap(([namespace, own]): Grant[] => {
    const missing = toMissingRules(own, verb, rules)
    if (namespace === undefined || missing.length === 0) return []
    return [{ namespace, suffix: '-policies', rules: missing }]
  })
  const forDryRun = { namespace: testNamespace, rules: SYNC_RULES.filter(isForPods) }
  const sendsDryRun = tasks.includes('sync') || tasks.includes('replacements')
  return {
    grants: [
      { rules },
      ...getVerifiedListRole(options),
      ...(sendsDryRun ? [forDryRun] : []),
      ...inNamespaces,
      ...getReadersRole(options),
    ],
    notes: describeNotGranted(options),
  }
}

/**
 * Returns the role for the verified list. It is separate so that the other roles are still applied
 * if a policy denies its wildcard. It also stays in the cluster when `replacements` is removed from
 * the config, so that sync can still delete the pinning configuration. Its rules alone cannot admit
 * anything.
 */
function getVerifiedListRole({ tasks, hasList, webhooks }: RbacOptions): Grant[] {
  if (!hasList || tasks.includes('events')) return []
  const deleteLast = {
    apiGroups: SYNC_RULES[0].apiGroups,
    resources: [getCollection(MUTATING).resource],
    resourceNames: [lastConfigurationName(webhooks.baseName ?? DEFAULT_BASE_NAME)],
    verbs: ['delete'],
  }
  const rules = [
    ...(tasks.includes('replacements') ? [ENTRIES_RULE] : []),
    ...(tasks.includes('sync') ? [deleteLast] : []),
  ]
  // The role is written even without rules, so that applying it removes earlier rules.
  return [{ suffix: VERIFIED_LIST_SUFFIX, rules }]
}

/**
 * Returns the role that lets a namespace's owners read the reports that these tasks write. `view` is
 * left out, because a policy's message may quote an object which that role cannot read.
 */
function getReadersRole({ tasks, sinkReports }: RbacOptions): Grant[] {
  const writesReports = tasks.includes('reports') || (tasks.includes('events') && sinkReports)
  if (!writesReports) return []
  return [{ suffix: '-report-readers', rules: READ_REPORTS_RULES, aggregatesTo: ['admin', 'edit'] }]
}

/** A sentence for each policy that matches something to which no right is given. */
function describeNotGranted(options: RbacOptions): string[] {
  const lines = listTaskNeeds(options)
    .filter((need) => !isGranted(need))
    .map((need) => {
      const what = isTooWide(need) ? 'the resources of its wildcard' : 'Secrets'
      return `policy ${policyKey(need.policy)}: no access to ${what} is granted, because it would reveal the values of all Secrets; they get no reports`
    })
  return [...new Set(lines)]
}

/**
 * Lists the resources that the tasks must be able to read. An audit lists the objects that policies
 * match, and the event sink reads an admitted object to confirm that it was stored.
 */
function listTaskNeeds({ tasks, policies, sinkReports }: RbacOptions): ResourceNeed[] {
  if (tasks.includes('events')) {
    const atAdmission = policies.filter(({ admission }) => admission !== false)
    const reported = sinkReports ? listNeeds(atAdmission, ['CREATE', 'UPDATE']) : []
    return [...reported, ...listParentNeeds(atAdmission)]
  }
  if (!tasks.includes('audit')) return []
  const audited = policies.filter((each) => !each.autogen && whySkipped(each) === undefined)
  const keys = new Set(audited.map((each) => `${each.kind} ${policyKey(each)}`))
  return listNeeds(policies.filter((each) => keys.has(`${each.kind} ${policyKey(each)}`)))
}

function isGranted(need: ResourceNeed): boolean {
  const { resource, rule } = need
  const mayBeSecrets =
    resource === 'secrets' && rule.apiGroups.some((group) => ['', '*'].includes(group))
  return !mayBeSecrets && !isTooWide(need)
}

/** One rule for each API group, without what is `granted` already. */
function toMissingRules(
  needs: readonly ResourceNeed[],
  verb: string,
  granted: readonly Rule[],
): Rule[] {
  const isMissing = ({ group, resource }: { group: string; resource: string }) =>
    !granted.some(
      ({ apiGroups, resources, verbs }) =>
        apiGroups.includes(group) && resources.includes(resource) && verbs.includes(verb),
    )
  const missing = needs
    .flatMap(({ rule, resource }) => rule.apiGroups.map((group) => ({ group, resource })))
    .filter(isMissing)
  return [...grouped(missing, ({ group }) => group)].map(([group, own]) => ({
    apiGroups: [group],
    resources: [...new Set(own.map(({ resource }) => resource))].sort(),
    verbs: [verb],
  }))
}

const AUDIT_RULES = AUDIT_RESOURCES.map(({ group, resource, verbs }) => ({
  apiGroups: [group],
  resources: [resource],
  verbs,
}))

function getRules(task: RbacTask, options: RbacOptions): readonly Rule[] {
  const { sinkReports, policies, hasList, hasMap } = options
  const needsClusterScope = policies.some(({ kind }) => kind === 'ValidatingPolicy')
  switch (task) {
    case 'sync':
      return [
        ...SYNC_RULES.filter((rule) => !isForPods(rule)).flatMap((rule) =>
          limitToOwnObjects(rule, options),
        ),
        ...(hasList ? LIST_RULES.sync : []),
        ...(hasMap ? MAP_RULES.sync : []),
      ]
    case 'audit':
      return AUDIT_RULES
    case 'replacements':
      return [...AUDIT_RULES, ...LIST_RULES.replacements, ...(hasMap ? MAP_RULES.replacements : [])]
    case 'reports':
      return [...WRITE_REPORTS_RULES, ...(needsClusterScope ? WRITE_CLUSTER_REPORTS_RULES : [])]
    case 'events':
      return [
        ...SINK_EVENTS_RULES,
        ...(sinkReports ? SINK_REPORTS_RULES : []),
        ...(sinkReports && needsClusterScope ? SINK_CLUSTER_REPORTS_RULES : []),
      ]
  }
}

function isForPods({ resources }: RbacRule): boolean {
  return resources.includes('pods')
}

/**
 * Limits sync's writes to our configurations. A server-side apply names its object, so that
 * works for `create` too. The names of companion policies change with the policies.
 */
function limitToOwnObjects(rule: RbacRule, { webhooks, hasList }: RbacOptions): Rule[] {
  const { baseName = DEFAULT_BASE_NAME, companion } = webhooks
  const last = hasList ? [lastConfigurationName(baseName)] : []
  const verbs = rule.verbs.filter((verb) => verb !== 'list')
  const writes = rule.resources.flatMap((resource): Rule[] => {
    const own = { ...rule, resources: [resource], verbs }
    if (resource === RESOURCES[MUTATING])
      return [{ ...own, resourceNames: [configurationName('mutate', baseName), ...last] }]
    if (resource === RESOURCES[VALIDATING])
      return [{ ...own, resourceNames: [configurationName('validate', baseName)] }]
    return companion && verbs.length > 0 ? [own] : []
  })
  return [{ ...rule, verbs: ['list'] }, ...writes]
}
