import { dns1035Label } from '../../../cel/library/named-formats.ts'
import { objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { ObjectField } from '../kinds/validation/field.ts'
import { pathSegmentErrors } from '../kinds/validation/metadata.ts'
import { dnsSubdomainErrors, kindErrors } from '../kinds/validation/names.ts'
import { checkSelector } from '../kinds/validation/selector.ts'
import { policyExpressionErrors } from '../policies/compile.ts'
import type { FieldError } from '../status.ts'
import { checkMatchResources, checkMutableOperations } from './rules.ts'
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

function checkValidatingBinding(binding: ObjectField): void {
  checkBinding(binding.at('spec'))
  checkActions(binding.at('spec').at('validationActions'))
}

function checkMutatingBinding(binding: ObjectField): void {
  checkBinding(binding.at('spec'))
  checkMutableOperations(binding.at('spec').at('matchResources'))
}

function checkBinding(spec: ObjectField): void {
  spec.at('policyName').require()?.satisfies(dnsSubdomainErrors)
  if (spec.at('paramRef').isSet) checkParamRef(spec.at('paramRef'))
  checkMatchResources(spec.at('matchResources'))
}

function checkParamRef(paramRef: ObjectField): void {
  const name = paramRef.at('name').ifFilled
  const selector = paramRef.at('selector').ifSet
  const exclusive = 'name and selector are mutually exclusive'
  name?.satisfies(pathSegmentErrors)
  if (selector) {
    name?.forbidden(exclusive)
    checkSelector(selector)
    if (name) selector.forbidden(exclusive)
  } else if (!name) paramRef.missing('one of name or selector must be specified')
  paramRef.at('parameterNotFoundAction').require()?.oneOf('Deny', 'Allow')
}

function checkActions(actions: ObjectField): void {
  const seen = new Set<string>()
  for (const action of actions.items) {
    action.oneOf('Audit', 'Deny', 'Warn')
    action.uniqueIn(seen)
  }
  if (seen.has('Deny') && seen.has('Warn')) {
    actions.invalid(
      'must not contain both Deny and Warn (repeating the same validation failure information in the API response and headers serves no purpose)',
    )
  }
  actions.require('at least one validation action is required')
}

function checkValidatingPolicy(policy: ObjectField, minor: number): void {
  checkSettings(policy.at('spec'))
  checkExpressions(policy, minor)
}

function checkMutatingPolicy(policy: ObjectField, minor: number): void {
  const spec = policy.at('spec')
  checkSettings(spec)
  checkMutableOperations(spec.at('matchConstraints'))
  checkExpressions(policy, minor)
  spec.at('reinvocationPolicy').require()?.oneOf('IfNeeded', 'Never')
}

function checkSettings(spec: ObjectField): void {
  spec.at('failurePolicy').ifSet?.oneOf('Fail', 'Ignore')
  if (spec.at('paramKind').isSet) checkParamKind(spec.at('paramKind'))
  const constraints = spec.at('matchConstraints')
  checkMatchResources(constraints)
  constraints.require()?.at('resourceRules').require()
}

function checkExpressions(policy: ObjectField, minor: number): void {
  for (const error of policyExpressionErrors(objectAt(policy.value), minor)) {
    policy.errors.push(error)
  }
}

function checkParamKind(paramKind: ObjectField): void {
  const apiVersion = paramKind.at('apiVersion').require()
  if (apiVersion) checkApiVersion(apiVersion)
  paramKind.at('kind').require()?.satisfies(kindErrors)
}

function checkApiVersion(apiVersion: ObjectField): void {
  const [version = '', group = '', ...more] = apiVersion.text.split('/').reverse()
  if (more.length > 0) {
    apiVersion.invalid(`unexpected GroupVersion string: ${apiVersion.text}`)
    return
  }
  const groupErrors = group && dnsSubdomainErrors(group).join(',')
  if (groupErrors) apiVersion.invalid(groupErrors, group)
  const versionErrors = version ? dns1035Label(version).join(',') : 'version must be specified'
  if (versionErrors) apiVersion.invalid(versionErrors, version || apiVersion.text)
}
