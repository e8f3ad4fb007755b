import type { JsonObject } from '../../json.ts'
import { stringAt } from '../fields.ts'
import { ObjectField } from '../kinds/validation/field.ts'
import type { FieldError } from '../status.ts'
import { checkMutatingBinding, checkValidatingBinding } from './bindings.ts'
import { checkMutatingPolicy, checkValidatingPolicy } from './policies.ts'
import { checkWebhookConfiguration } from './webhooks.ts'

const CHECKS = new Map([
  ['MutatingWebhookConfiguration', checkWebhookConfiguration],
  ['ValidatingWebhookConfiguration', checkWebhookConfiguration],
  ['MutatingAdmissionPolicy', checkMutatingPolicy],
  ['ValidatingAdmissionPolicy', checkValidatingPolicy],
  ['MutatingAdmissionPolicyBinding', checkMutatingBinding],
  ['ValidatingAdmissionPolicyBinding', checkValidatingBinding],
])

/**
 * Why the API server would not create this decoded and defaulted webhook configuration, policy or
 * binding, in the server's order. Metadata is not checked, and other kinds have no errors here.
 */
export function validateConfiguration(object: JsonObject, minor: number): FieldError[] {
  if (!stringAt(object, 'apiVersion').startsWith('admissionregistration.k8s.io/')) return []
  const root = new ObjectField(object)
  CHECKS.get(stringAt(object, 'kind'))?.(root, minor)
  return root.errors
}
