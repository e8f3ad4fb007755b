import { parseQuantity, Quantity, roundedUp } from '../../../../../cel/library/quantity.ts'
import { isHugePages } from '../../defaults/pod.ts'
import { thousandths } from '../../plugins/amounts.ts'
import { compareAmounts, parseAmount } from '../../strategy/pod-spec.ts'
import type { ObjectField } from '../field.ts'
import { dnsLabelErrors, dnsSubdomainErrors, qualifiedNameErrors } from '../names.ts'
import { internal } from '../printed.ts'

const STANDARD = /^(cpu|memory|ephemeral-storage|hugepages-.*)$/
const OBJECT_COUNT =
  /^(pods|resourcequotas|replicationcontrollers|secrets|configmaps|persistentvolumeclaims|services(\.(nodeports|loadbalancers))?)$/
const QUOTA_AMOUNT =
  /^((requests|limits)\.(cpu|memory|ephemeral-storage)|requests\.(storage|hugepages-.*))$/

export const isQuotaResource = (name: string) =>
  [STANDARD, OBJECT_COUNT, QUOTA_AMOUNT].some((names) => names.test(name))

const isExtended = (name: string) => name.includes('/') && !name.includes('kubernetes.io/')

/** True for a resource that cannot be overcommitted, so that its request is its limit. */
export const isExactResource = (name: string) => isExtended(name) || isHugePages(name)

export function isFractional(quantity: ObjectField): boolean {
  const amount = parseAmount(quantity.value)
  return amount.scale < 0 && !roundedUp(amount.value, amount.scale, 0).equals(amount)
}

export function checkResources(resources: ObjectField): void {
  const [limits, requests] = [resources.at('limits'), resources.at('requests')]
  for (const [name, limit] of limits.entries) {
    checkAmount(name, limit)
    checkWholePages(name, limit)
  }
  for (const [name, request] of requests.entries) {
    checkAmount(name, request)
    const limit = limits.key(name)
    const isExact = isExactResource(name)
    const order = limit.isSet ? compareAmounts(request.value, limit.value) : 0
    if (isExact && !limit.isSet)
      limits.missing('Limit must be set for non overcommitable resources')
    if (isExact ? order !== 0 : order > 0) {
      const relation = isExact ? 'equal' : 'less than or equal'
      requests.invalid(`must be ${relation} to ${name} limit of ${limit.text}`, request.value)
    }
    checkWholePages(name, request)
  }
  const names = [...limits.keys, ...requests.keys]
  if (names.some(isHugePages) && !names.includes('cpu') && !names.includes('memory')) {
    resources.forbidden('HugePages require cpu or memory')
  }
}

function checkAmount(name: string, amount: ObjectField): void {
  amount.satisfies(containerResourceErrors, name)
  checkQuantity(name, amount)
}

export function checkNonNegativeQuantity(amount: ObjectField): void {
  if (parseAmount(amount.value).value < 0n) amount.invalid('must be greater than or equal to 0')
}

export function checkQuantity(name: string, amount: ObjectField): void {
  checkNonNegativeQuantity(amount)
  const isCounted = OBJECT_COUNT.test(name) || (isExtended(name) && !name.startsWith('requests.'))
  if (isCounted && isFractional(amount)) amount.invalid('must be an integer')
}

function checkWholePages(name: string, amount: ObjectField): void {
  if (!isHugePages(name)) return
  const size = name.slice('hugepages-'.length)
  const page = parseQuantity(size) instanceof Quantity ? thousandths(size) / 1000 : 0
  const bytes = Math.ceil(thousandths(amount.text) / 1000)
  if (page > 0 && Number.isInteger(page) && bytes % page === 0) return
  amount.invalid(`${amount.text} is not positive integer multiple of ${name}`)
}

/** What is wrong with the name of a resource, wherever it stands. */
export function resourceNameErrors(name: string): string[] {
  const errors = qualifiedNameErrors(name)
  const isKnown = name.includes('/') || name === 'storage' || isQuotaResource(name)
  return errors.length > 0 || isKnown
    ? errors
    : ['must be a standard resource type or fully qualified']
}

export function containerResourceErrors(name: string): string[] {
  if (STANDARD.test(name)) return []
  const errors = resourceNameErrors(name)
  if (!name.includes('/')) return [...errors, 'must be a standard resource for containers']
  const isOdd = isExtended(name) && (errors.length > 0 || name.startsWith('requests.'))
  return isOdd ? [...errors, "doesn't follow extended resource name standard"] : errors
}

const SOURCES = ['resourceClaimName', 'resourceClaimTemplateName']
const CLAIM = { Name: '', ResourceClaimName: null, ResourceClaimTemplateName: null }

export function checkPodClaims(claims: ObjectField): void {
  const seen = new Set<string>()
  for (const claim of claims.items) {
    const name = claim.at('name').require()
    if (name?.passes(() => name.uniqueIn(seen))) name.satisfies(dnsLabelErrors)
    const sources = SOURCES.flatMap((each) => claim.at(each).ifSet ?? [])
    const refuse = (detail: string) => claim.invalid(detail, internal(claim.value, CLAIM))
    if (sources.length === 0)
      refuse('must specify one of: `resourceClaimName`, `resourceClaimTemplateName`')
    if (sources.length > 1)
      refuse('at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified')
    for (const source of sources) source.satisfies(dnsSubdomainErrors)
  }
}

/** The `claims` of a container. Each names a claim of the Pod, whole or one request of it. */
export function checkClaimUses(uses: ObjectField, spec: ObjectField): void {
  const declared = [...spec.at('resourceClaims').column('name')].filter(Boolean).sort()
  const seen = new Set<string>()
  const named = new Set<string>()
  for (const use of uses.items) {
    const [name, request] = [use.at('name').text, use.at('request')]
    if (name === '') {
      use.missing()
      continue
    }
    if (seen.has(name)) use.duplicate(name)
    else {
      request.ifFilled?.satisfies(dnsLabelErrors)
      if (!request.isFilled && named.has(name)) use.duplicate(name)
      use.uniqueIn(seen, request.isFilled ? `${name}/${request.text}` : name)
      named.add(name)
    }
    if (declared.includes(name)) continue
    const known = declared.length === 0 ? ' which is empty' : `: ${declared.join(', ')}`
    use.report('Not found', `must be one of the names in pod.spec.resourceClaims${known}`, name)
  }
}
