import { objectAt, objectsAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../context.ts'
import { aggregate } from '../../status.ts'
import { type Amounts, amountsAt, compareAmounts, podAmounts, thousandths } from './amounts.ts'
import { CONTAINER_NOUNS, getContainers, withSpec, written } from './requests.ts'

const LIMIT_RANGES = { group: '', resource: 'limitranges' }
const LISTS = ['containers', 'initContainers'] as const
const SIDES = [
  { side: 'requests', noun: 'request', source: 'defaultRequest' },
  { side: 'limits', noun: 'limit', source: 'default' },
] as const

type Usage = Record<'request' | 'limit', Amounts>

/** Gives containers the defaults of their namespace's LimitRanges, and enforces the bounds. */
export const LIMIT_RANGER: AdmissionPlugin = {
  name: 'LimitRanger',
  mutate(request, context) {
    const pod = getPod(request)
    const ranges = pod ? getRanges(request, context) : []
    return pod && ranges.length > 0 ? ranges.reduce(withDefaults, pod) : undefined
  },
  validate(request, context) {
    const pod = getPod(request)
    const object = pod ?? written(request, 'persistentvolumeclaims', 'CREATE', 'UPDATE')
    if (object === undefined) return
    for (const range of getRanges(request, context)) {
      const errors = objectsAt(range, 'spec', 'limits').flatMap((item) =>
        (pod ? podUsages : claimUsages)(object, item).flatMap((usage) => violations(item, usage)),
      )
      if (errors.length > 0) throw forbiddenRequest(request, aggregate(errors))
    }
  },
}

function getPod(request: RequestAttributes): JsonObject | undefined {
  return written(request, 'pods', 'CREATE') ?? written(request, 'pods/resize', 'UPDATE')
}

/** An object that is being deleted must be able to lose its finalizers. */
function getRanges(
  { oldObject, namespace }: RequestAttributes,
  { cluster }: ChainContext,
): readonly JsonObject[] {
  return stringAt(oldObject, 'metadata', 'deletionTimestamp')
    ? []
    : cluster.list(LIMIT_RANGES, namespace)
}

function withDefaults(pod: JsonObject, range: JsonObject): JsonObject {
  const items = objectsAt(range, 'spec', 'limits').filter(({ type }) => type === 'Container')
  const notes: string[] = []
  const complete = (container: JsonObject, role: string) => {
    const resources = { ...objectAt(container, 'resources') }
    for (const { side, noun, source } of SIDES) {
      const defaults = Object.fromEntries(items.flatMap((item) => [...amountsAt(item, source)]))
      const own = objectAt(resources, side)
      const added = Object.keys(defaults).filter((name) => !Object.hasOwn(own, name))
      if (added.length === 0) continue
      resources[side] = { ...defaults, ...own }
      notes.push(`${added.sort().join(', ')} ${noun} for ${role} ${stringAt(container, 'name')}`)
    }
    return { ...container, resources }
  }
  const lists = LISTS.map(
    (list) =>
      [
        list,
        objectsAt(pod, 'spec', list).map((each) => complete(each, CONTAINER_NOUNS[list])),
      ] as const,
  )
  if (notes.length === 0) return pod
  const annotations = {
    ...objectAt(pod, 'metadata', 'annotations'),
    'kubernetes.io/limit-ranger': `LimitRanger plugin set: ${notes.join('; ')}`,
  }
  return withMetadata(withSpec(pod, Object.fromEntries(lists)), { annotations })
}

function podUsages(pod: JsonObject, { type }: JsonObject): Usage[] {
  if (type === 'Pod')
    return [{ request: podAmounts(pod, 'requests'), limit: podAmounts(pod, 'limits') }]
  if (type !== 'Container') return []
  return getContainers(pod, [...LISTS]).map(({ resources }) => ({
    request: amountsAt(resources, 'requests'),
    limit: amountsAt(resources, 'limits'),
  }))
}

function claimUsages(claim: JsonObject, { type }: JsonObject): Usage[] {
  if (type !== 'PersistentVolumeClaim') return []
  return [{ request: amountsAt(claim, 'spec', 'resources', 'requests'), limit: new Map() }]
}

function violations(item: JsonObject, usage: Usage): string[] {
  const type = stringAt(item, 'type')
  const isClaim = type === 'PersistentVolumeClaim'
  const bounds = [
    { field: 'min', word: 'minimum', beyond: -1, needs: 'request' },
    { field: 'max', word: 'maximum', beyond: 1, needs: isClaim ? 'request' : 'limit' },
  ] as const
  const outside = bounds.flatMap(({ field, word, beyond, needs }) =>
    [...amountsAt(item, field)].flatMap(([name, bound]) => {
      const rule = `${word} ${name} usage per ${type} is ${bound}`
      if (!usage[needs].has(name)) return [`${rule}.  No ${needs} is specified`]
      const side = ([needs, 'request', 'limit'] as const).find(
        (each) => compareAmounts(usage[each].get(name) ?? bound, bound) === beyond,
      )
      return side ? [`${rule}, but ${side} is ${usage[side].get(name)}`] : []
    }),
  )
  const uneven = [...amountsAt(item, 'maxLimitRequestRatio')].flatMap(([name, bound]) => {
    const cause = isClaim ? undefined : whyUneven(usage, name, bound)
    return cause ? [`${name} max limit to request ratio per ${type} is ${bound}, but ${cause}`] : []
  })
  return [...outside, ...uneven]
}

function whyUneven(usage: Usage, name: string, bound: string): string | undefined {
  const amount = (side: keyof Usage) => thousandths(usage[side].get(name) ?? '0')
  const missing = SIDES.find(({ noun }) => amount(noun) === 0)?.noun
  if (missing) return `no ${missing} is specified or ${missing} is 0`
  const ratio = amount('limit') / amount('request')
  return ratio * 1000 > thousandths(bound) ? `provided ratio is ${ratio.toFixed(6)}` : undefined
}
