import type { LabelSelector } from '../../../policy/types.ts'
import type { WebhookCondition, WebhookOptions, WebhookRule } from '../types.ts'

/** A ValidatingAdmissionPolicy. */
export interface CompanionPolicy {
  apiVersion: 'admissionregistration.k8s.io/v1'
  kind: 'ValidatingAdmissionPolicy'
  metadata: { name: string; labels: Record<string, string> }
  spec: {
    failurePolicy: 'Fail' | 'Ignore'
    matchConstraints: {
      matchPolicy: 'Exact' | 'Equivalent'
      namespaceSelector: LabelSelector
      objectSelector: LabelSelector
      resourceRules: WebhookRule[]
    }
    matchConditions?: WebhookCondition[]
    validations: { expression: string; message: string }[]
  }
}

/** A ValidatingAdmissionPolicyBinding. */
export interface CompanionBinding {
  apiVersion: 'admissionregistration.k8s.io/v1'
  kind: 'ValidatingAdmissionPolicyBinding'
  metadata: { name: string; labels: Record<string, string> }
  spec: { policyName: string; validationActions: ('Deny' | 'Warn' | 'Audit')[] }
}

interface CompanionSpec {
  name: string
  failurePolicy: 'Fail' | 'Ignore'
  actions: CompanionBinding['spec']['validationActions']
  matchConstraints: CompanionPolicy['spec']['matchConstraints']
  matchConditions?: WebhookCondition[]
  expression: string
  message: string
}

/** A ValidatingAdmissionPolicy with one validation, and its binding. */
export function withBinding(
  {
    name,
    failurePolicy,
    actions,
    matchConstraints,
    matchConditions,
    expression,
    message,
  }: CompanionSpec,
  { labels = {} }: WebhookOptions,
): (CompanionPolicy | CompanionBinding)[] {
  const apiVersion = 'admissionregistration.k8s.io/v1'
  const metadata = { name, labels: { ...labels } }
  return [
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicy',
      metadata,
      spec: {
        failurePolicy,
        matchConstraints,
        ...(matchConditions === undefined ? {} : { matchConditions }),
        validations: [{ expression, message }],
      },
    },
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name, labels: { ...labels } },
      spec: { policyName: name, validationActions: actions },
    },
  ]
}
