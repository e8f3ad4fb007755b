import { stringAt } from '../../../json/fields.ts'
import { POLICY_SCOPES } from '../../../policy/types.ts'
import { ADMISSION_GROUP, parseGroupVersion } from '../../apiserver/api-version.ts'
import { isKyvernoDocument } from '../../apiserver/input/objects.ts'
import type { InputObject } from '../../apiserver/source.ts'

export const POLICY = 'ValidatingAdmissionPolicy'
export const BINDING = `${POLICY}Binding`
export const DEFINITION = 'CustomResourceDefinition'

const RULE_KINDS = [POLICY, BINDING, 'MutatingAdmissionPolicy', 'MutatingAdmissionPolicyBinding']
export const WEBHOOK_KINDS = ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration']
export const RBAC_KINDS = ['Role', 'RoleBinding', 'ClusterRole', 'ClusterRoleBinding']

export const RULE_AND_POLICY_KINDS: ReadonlySet<string> = new Set([
  ...RULE_KINDS,
  ...Object.keys(POLICY_SCOPES),
  'PolicyException',
])

/** The kinds that admission reads regardless of the policies. */
export const CLUSTER_KINDS: ReadonlySet<string> = new Set([
  ...RULE_AND_POLICY_KINDS,
  ...WEBHOOK_KINDS,
  DEFINITION,
  'Namespace',
  'ServiceAccount',
  'LimitRange',
  'ResourceQuota',
  'PriorityClass',
  'RuntimeClass',
  'StorageClass',
  'IngressClass',
])

export function getKind({ object }: InputObject): string {
  return stringAt(object, 'kind')
}

/** True for an API group that only a CRD can serve. */
export function isCustomGroup(group: string): boolean {
  return group.includes('.') && !group.endsWith('.k8s.io')
}

export function getGroup({ object }: InputObject): string {
  return parseGroupVersion(stringAt(object, 'apiVersion')).group
}

/** True for an admission policy or a binding. */
export function isAdmissionRule(input: InputObject): boolean {
  return RULE_KINDS.includes(getKind(input)) && getGroup(input) === ADMISSION_GROUP
}

/** True for the policies, bindings and exceptions that a scan applies rather than checks. */
export function isRule(input: InputObject): boolean {
  return isAdmissionRule(input) || isKyvernoDocument(input)
}

/** `names` are written `Kind` or `Kind.group`, in any case. */
export function isOfKinds(input: InputObject, names: readonly string[] = []): boolean {
  if (names.length === 0) return false
  const kind = getKind(input).toLowerCase()
  return names.some((name) => [kind, `${kind}.${getGroup(input)}`].includes(name.toLowerCase()))
}
