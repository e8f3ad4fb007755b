import { roundedUp } from '../../../../cel/library/quantity.ts'
import { isHugePages } from '../../defaults/pod.ts'
import { amountOf, compareAmounts } from '../../strategy/pod-spec.ts'
import type { ObjectField } from '../field.ts'
import { qualifiedNameErrors } from '../names.ts'

const STANDARD = /^(cpu|memory|ephemeral-storage|hugepages-.*)$/
/** Known to quotas or nodes, but not to containers. */
const OTHER_STANDARD =
  /^((requests|limits)\.(cpu|memory|ephemeral-storage)|(requests\.)?storage|pods|services|secrets|configmaps)$/

const isExtended = (name: string) => name.includes('/') && !name.includes('kubernetes.io/')

export function isFractional(quantity: ObjectField): boolean {
  const amount = amountOf(quantity.value)
  return amount.scale < 0 && !roundedUp(amount.value, amount.scale, 0).equals(amount)
}

/** The `requests` and `limits` of a container or a Pod. */
export function checkResources(resources: ObjectField): void {
  const [limits, requests] = [resources.at('limits'), resources.at('requests')]
  for (const [name, limit] of limits.entries) checkAmount(name, limit)
  for (const [name, request] of requests.entries) {
    checkAmount(name, request)
    const limit = limits.key(name)
    const isExact = isExtended(name) || isHugePages(name)
    const order = limit.isSet ? compareAmounts(request.value, limit.value) : 0
    if (isExact && !limit.isSet)
      limits.missing('Limit must be set for non overcommitable resources')
    if (isExact ? order !== 0 : order > 0) {
      const relation = isExact ? 'equal' : 'less than or equal'
      requests.invalid(`must be ${relation} to ${name} limit of ${limit.text}`, request.value)
    }
  }
  const names = [...limits.keys, ...requests.keys]
  if (names.some(isHugePages) && !names.includes('cpu') && !names.includes('memory')) {
    resources.forbidden('HugePages require cpu or memory')
  }
}

function checkAmount(name: string, amount: ObjectField): void {
  if (!STANDARD.test(name)) amount.satisfies(otherNameErrors, name)
  if (amountOf(amount.value).value < 0n) amount.invalid('must be greater than or equal to 0')
  if (isExtended(name) && isFractional(amount)) amount.invalid('must be an integer')
}

function otherNameErrors(name: string): string[] {
  const errors = qualifiedNameErrors(name)
  if (name.includes('/')) {
    const isOdd = isExtended(name) && (errors.length > 0 || name.startsWith('requests.'))
    return isOdd ? [...errors, "doesn't follow extended resource name standard"] : errors
  }
  if (errors.length === 0 && !OTHER_STANDARD.test(name))
    errors.push('must be a standard resource type or fully qualified')
  return [...errors, 'must be a standard resource for containers']
}
