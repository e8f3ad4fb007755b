import type { ObjectField } from '../field.ts'
import {
  dnsLabelErrors,
  dnsSubdomainErrors,
  labelValueErrors,
  qualifiedNameErrors,
} from '../names.ts'
import { checkOperator, checkSelector } from '../selector.ts'

export const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution'
const PREFERRED = 'preferredDuringSchedulingIgnoredDuringExecution'
const IN_SELECTOR = 'exists in both matchLabelKeys and labelSelector'

export function checkAffinity(affinity: ObjectField): void {
  const node = affinity.at('nodeAffinity')
  if (node.has(REQUIRED)) checkNodeSelector(node.at(REQUIRED))
  for (const weighted of node.at(PREFERRED).items) {
    checkWeight(weighted.at('weight'))
    checkNodeTerm(weighted.at('preference'), false)
  }
  for (const pods of [affinity.at('podAffinity'), affinity.at('podAntiAffinity')]) {
    for (const term of pods.at(REQUIRED).items) checkPodTerm(term)
    for (const weighted of pods.at(PREFERRED).items) {
      checkWeight(weighted.at('weight'))
      checkPodTerm(weighted.at('podAffinityTerm'))
    }
  }
}

export function checkNodeSelector(selector: ObjectField): void {
  const terms = selector
    .at('nodeSelectorTerms')
    .require('must have at least one node selector term')
  for (const term of terms?.items ?? []) checkNodeTerm(term, true)
}

function checkWeight(weight: ObjectField): void {
  if (weight.number < 1 || weight.number > 100) weight.invalid('must be in the range 1-100')
}

function checkNodeTerm(term: ObjectField, isRequired: boolean): void {
  for (const requirement of term.at('matchExpressions').items) {
    const values = requirement.at('values')
    if (!['Gt', 'Lt'].includes(requirement.at('operator').text)) checkOperator(requirement)
    else if (values.size !== 1)
      values.missing("must be specified single value when `operator` is 'Lt' or 'Gt'")
    requirement.at('key').satisfies(qualifiedNameErrors)
    if (isRequired) for (const value of values.items) value.satisfies(labelValueErrors)
  }
  term.at('matchFields').items.forEach(checkNodeField)
}

function checkNodeField(requirement: ObjectField): void {
  const [key, operator] = [requirement.at('key'), requirement.at('operator')]
  const values = requirement.at('values')
  if (!['In', 'NotIn'].includes(operator.text)) operator.invalid('not a valid selector operator')
  else if (values.size !== 1)
    values.missing(
      "must be only one value when `operator` is 'In' or 'NotIn' for node field selector",
    )
  if (key.text !== 'metadata.name') key.invalid('not a valid field selector key')
  else for (const name of values.items) name.satisfies(dnsSubdomainErrors)
}

function checkPodTerm(term: ObjectField): void {
  checkSelector(term.at('labelSelector'))
  checkSelector(term.at('namespaceSelector'))
  for (const name of term.at('namespaces').texts)
    term.at('namespace').satisfies(dnsLabelErrors, name)
  checkLabelKeys(term)
  term.at('topologyKey').require('can not be empty')
  term.at('topologyKey').satisfies(qualifiedNameErrors)
}

function checkLabelKeys(term: ObjectField): void {
  for (const keys of [term.at('matchLabelKeys'), term.at('mismatchLabelKeys')]) {
    if (term.has('labelSelector')) for (const key of keys.items) key.satisfies(qualifiedNameErrors)
    else keys.ifFilled?.forbidden('must not be specified when labelSelector is not set')
  }
  if (!term.has('matchLabelKeys')) return
  const keys = term.at('matchLabelKeys')
  // A Pod's selector has by now gained a requirement for each key, so only a second one is an error.
  const selector = term.at('labelSelector')
  const positions = new Map(keys.texts.map((key, index) => [key, index]))
  const seen = new Set(selector.at('matchLabels').keys)
  for (const key of selector.at('matchExpressions').items.map((each) => each.at('key'))) {
    if (positions.has(key.text) && seen.has(key.text))
      key.movedTo(`${term.path}[${positions.get(key.text)}]`).invalid(IN_SELECTOR)
    seen.add(key.text)
  }
  const opposed = new Set(term.at('mismatchLabelKeys').texts)
  for (const key of keys.items)
    if (opposed.has(key.text)) key.invalid('exists in both matchLabelKeys and mismatchLabelKeys')
}

export function checkSpread(constraints: ObjectField): void {
  const pairOf = (each: ObjectField) =>
    `{${each.at('topologyKey').text}, ${each.at('whenUnsatisfiable').text}}`
  const { items } = constraints
  const last = new Map(items.map((each) => [pairOf(each), each]))
  for (const constraint of items) {
    const [skew, action, domains] = [
      constraint.at('maxSkew'),
      constraint.at('whenUnsatisfiable'),
      constraint.at('minDomains'),
    ]
    if (skew.number <= 0) skew.invalid('must be greater than zero')
    constraint.at('topologyKey').require('can not be empty')
    action.oneOf('DoNotSchedule', 'ScheduleAnyway')
    if (last.get(pairOf(constraint)) !== constraint)
      constraint.at('{topologyKey, whenUnsatisfiable}').duplicate(pairOf(constraint))
    if (domains.number <= 0) domains.ifSet?.invalid('must be greater than zero')
    if (action.text !== 'DoNotSchedule')
      domains.ifSet?.invalid(
        `can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${action.text}`,
      )
    for (const name of ['nodeAffinityPolicy', 'nodeTaintsPolicy'])
      constraint.at(name).ifSet?.oneOf('Honor', 'Ignore')
    checkLabelKeys(constraint)
    checkSelector(constraint.at('labelSelector'))
  }
}

export function checkToleration(toleration: ObjectField): void {
  const [key, operator] = [toleration.at('key'), toleration.at('operator')]
  const [value, effect] = [toleration.at('value'), toleration.at('effect')]
  key.ifFilled?.satisfies(qualifiedNameErrors)
  if (!key.isFilled && operator.text !== 'Exists') {
    operator.invalid(
      'operator must be Exists when `key` is empty, which means "match all values and all keys"',
      operator.text,
    )
  }
  if (toleration.has('tolerationSeconds') && effect.text !== 'NoExecute') {
    effect.invalid("effect must be 'NoExecute' when `tolerationSeconds` is set", effect.text)
  }
  operator.ifFilled?.oneOf('Equal', 'Exists')
  const errors = ['', 'Equal'].includes(operator.text) ? labelValueErrors(value.text) : []
  if (errors.length > 0) operator.invalid(errors.join(';'), value.text)
  if (operator.text === 'Exists' && value.isFilled) {
    operator.invalid("value must be empty when `operator` is 'Exists'", value.text)
  }
  effect.ifFilled?.oneOf('NoSchedule', 'PreferNoSchedule', 'NoExecute')
}
