import type { ObjectField } from '../kinds/validation/field.ts'
import { pathSegmentErrors } from '../kinds/validation/metadata.ts'
import { dnsSubdomainErrors } from '../kinds/validation/names.ts'
import { checkSelector } from '../kinds/validation/selector.ts'
import { checkMatchResources, checkMutableOperations } from './rules.ts'

export function checkValidatingBinding(binding: ObjectField): void {
  checkBinding(binding.at('spec'))
  checkActions(binding.at('spec').at('validationActions'))
}

export function checkMutatingBinding(binding: ObjectField): void {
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
