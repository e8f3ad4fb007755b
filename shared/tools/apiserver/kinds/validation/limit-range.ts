import { thousandths } from '../plugins/amounts.ts'
import { compareAmounts } from '../strategy/pod-spec.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { qualifiedNameErrors } from './names.ts'
import { containerResourceErrors, isExactResource, resourceNameErrors } from './pod/resources.ts'

const DEFAULTS = ['default', 'defaultRequest']
const BOUNDS = ['max', 'min', ...DEFAULTS, 'maxLimitRequestRatio']

/** The lesser bound, the greater, the field that is reported, and the names of the two bounds. */
const ORDER = [
  ['min', 'max', 'min', 'min', 'max'],
  ['min', 'defaultRequest', 'defaultRequest', 'min', 'default request'],
  ['defaultRequest', 'max', 'defaultRequest', 'default request', 'max'],
  ['defaultRequest', 'default', 'defaultRequest', 'default request', 'default limit'],
  ['min', 'default', 'default', 'min', 'default'],
  ['default', 'max', 'default', 'default', 'max'],
] as const

export const checkLimitRange: KindCheck = (range) => {
  const types = new Set<string>()
  for (const limit of range.at('spec').at('limits').items) {
    const type = limit.at('type')
    type.satisfies(typeErrors)
    type.uniqueIn(types)
    checkNames(limit, type.text)
    if (
      type.text === 'PersistentVolumeClaim' &&
      !['min', 'max'].some((bound) => limit.at(bound).has('storage'))
    )
      limit
        .at('limits')
        .missing('either minimum or maximum storage value is required, but neither was provided')
    for (const name of new Set(BOUNDS.flatMap((bound) => limit.at(bound).keys))) {
      const amount = (bound: string) => limit.at(bound).key(name)
      checkOrder(amount)
      checkRatio(amount('maxLimitRequestRatio'), amount('min'), amount('max'))
      if (isExactResource(name)) checkEqual(name, amount('default'), amount('defaultRequest'))
    }
  }
}

function typeErrors(type: string): string[] {
  const errors = qualifiedNameErrors(type)
  const isKnown = type.includes('/') || ['Pod', 'Container', 'PersistentVolumeClaim'].includes(type)
  return errors.length > 0 || isKnown
    ? errors
    : ['must be a standard limit type or fully qualified']
}

function checkNames(limit: ObjectField, type: string): void {
  const rule = type === 'Pod' || type === 'Container' ? containerResourceErrors : resourceNameErrors
  for (const bound of BOUNDS) {
    if (type === 'Pod' && DEFAULTS.includes(bound))
      limit.at(bound).ifFilled?.forbidden("may not be specified when `type` is 'Pod'")
    else for (const [name, amount] of limit.at(bound).entries) amount.satisfies(rule, name)
  }
}

function checkOrder(amount: (bound: string) => ObjectField): void {
  for (const [lesser, greater, reported, lesserName, greaterName] of ORDER) {
    const [low, high] = [amount(lesser), amount(greater)]
    if (!low.isSet || !high.isSet || compareAmounts(low.value, high.value) <= 0) continue
    // A default is reported with the bound that it breaks.
    const shown = reported === 'default' ? (lesser === reported ? high : low) : amount(reported)
    amount(reported).invalid(
      `${lesserName} value ${low.text} is greater than ${greaterName} value ${high.text}`,
      shown.value,
    )
  }
}

function checkRatio(ratio: ObjectField, min: ObjectField, max: ObjectField): void {
  if (!ratio.isSet) return
  const times = thousandths(ratio.text) / 1000
  if (times < 1) ratio.invalid(`ratio ${ratio.text} is less than 1`)
  if (!min.isSet || !max.isSet) return
  const most = thousandths(max.text) / thousandths(min.text)
  if (times > most)
    ratio.invalid(`ratio ${ratio.text} is greater than max/min = ${most.toFixed(6)}`)
}

function checkEqual(name: string, limit: ObjectField, request: ObjectField): void {
  if (limit.isSet && request.isSet && compareAmounts(limit.value, request.value) !== 0)
    request.invalid(
      `default value ${limit.text} must equal to defaultRequest value ${request.text} in ${name}`,
    )
}
