import { dns1035Label } from '../../cel/library/named-formats.ts'
import { objectAt } from '../fields.ts'
import type { ObjectField } from '../kinds/validation/field.ts'
import { dnsSubdomainErrors } from '../kinds/validation/names.ts'
import { policyExpressionErrors } from '../policies/compile.ts'
import { checkMatchResources, checkMutableOperations } from './rules.ts'

export function checkValidatingPolicy(policy: ObjectField, minor: number): void {
  checkSettings(policy.at('spec'))
  checkExpressions(policy, minor)
}

export function checkMutatingPolicy(policy: ObjectField, minor: number): void {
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
  const kind = paramKind.at('kind').require()
  const errors = kind ? dns1035Label(kind.text.toLowerCase()).join(',') : ''
  if (errors) kind?.invalid(`may have mixed case, but should otherwise match: ${errors}`)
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
