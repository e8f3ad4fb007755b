import { configurationName, DEFAULT_BASE_NAME } from '../webhook/names.ts'
import { AUDIT_RESOURCES } from './audit/resources.ts'
import {
  type RbacRule,
  SINK_EVENTS_RULES,
  SINK_REPORTS_RULES,
  WRITE_REPORTS_RULES,
} from './reports/rights.ts'
import { MUTATING, RESOURCES, SYNC_RULES, VALIDATING } from './sync/objects.ts'

/** What a login can be for: three tasks of the controller, and the `kubernetes` event sink. */
export const RBAC_TASKS = ['sync', 'audit', 'reports', 'events'] as const

export type RbacTask = (typeof RBAC_TASKS)[number]

export interface RbacOptions {
  /** Of the roles and their bindings. */
  name: string
  subject:
    | { kind: 'ServiceAccount'; namespace: string; name: string }
    | { kind: 'Group'; name: string }
  tasks: readonly RbacTask[]
  webhooks: { baseName?: string; companion?: boolean }
  /** Where sync may create its dry-run Pod. RBAC cannot limit a right to dry runs. */
  testNamespace: string
  /** Whether the event sink writes reports too. */
  sinkReports: boolean
}

type Rule = RbacRule & { resourceNames?: readonly string[] }

const RBAC = 'rbac.authorization.k8s.io'

/** The manifests that give a subject the least rights for its tasks. */
export function createRbac(options: RbacOptions): object[] {
  const { name, subject, tasks, testNamespace } = options
  const grant = (kind: string, metadata: object, rules: readonly Rule[]) => [
    { apiVersion: `${RBAC}/v1`, kind, metadata, rules },
    {
      apiVersion: `${RBAC}/v1`,
      kind: `${kind}Binding`,
      metadata,
      roleRef: { apiGroup: RBAC, kind, name },
      subjects: [subject.kind === 'Group' ? { apiGroup: RBAC, ...subject } : subject],
    },
  ]
  const all = tasks.flatMap((task) => getRules(task, options))
  const rules = [...new Map(all.map((rule) => [JSON.stringify(rule), rule])).values()]
  const { kind, ...metadata } = subject
  return [
    ...(kind === 'ServiceAccount' ? [{ apiVersion: 'v1', kind, metadata }] : []),
    ...grant('ClusterRole', { name }, rules),
    ...(tasks.includes('sync')
      ? grant('Role', { name, namespace: testNamespace }, SYNC_RULES.filter(isForPods))
      : []),
  ]
}

function getRules(task: RbacTask, { webhooks, sinkReports }: RbacOptions): readonly Rule[] {
  switch (task) {
    case 'sync':
      return SYNC_RULES.filter((rule) => !isForPods(rule)).flatMap((rule) => narrow(rule, webhooks))
    case 'audit':
      return AUDIT_RESOURCES.map(({ group, resource, verbs }) => ({
        apiGroups: [group],
        resources: [resource],
        verbs,
      }))
    case 'reports':
      return WRITE_REPORTS_RULES
    case 'events':
      return [...SINK_EVENTS_RULES, ...(sinkReports ? SINK_REPORTS_RULES : [])]
  }
}

function isForPods({ resources }: RbacRule): boolean {
  return resources.includes('pods')
}

/**
 * Limits sync's writes to our two configurations. A server-side apply names its object, so that
 * works for `create` too. The names of companion policies change with the policies.
 */
function narrow(rule: RbacRule, webhooks: RbacOptions['webhooks']): Rule[] {
  const { baseName = DEFAULT_BASE_NAME, companion } = webhooks
  const verbs = rule.verbs.filter((verb) => verb !== 'list')
  const writes = rule.resources.flatMap((resource): Rule[] => {
    const own = { ...rule, resources: [resource], verbs }
    if (resource === RESOURCES[MUTATING])
      return [{ ...own, resourceNames: [configurationName('mutate', baseName)] }]
    if (resource === RESOURCES[VALIDATING])
      return [{ ...own, resourceNames: [configurationName('validate', baseName)] }]
    return companion && verbs.length > 0 ? [own] : []
  })
  return [{ ...rule, verbs: ['list'] }, ...writes]
}
