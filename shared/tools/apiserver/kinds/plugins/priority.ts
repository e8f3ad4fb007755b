import { fieldAt, getName, objectAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../context.ts'
import { resourceText } from '../../status.ts'
import { withSpec, written } from './requests.ts'

const PRIORITY_CLASSES = { group: 'scheduling.k8s.io', resource: 'priorityclasses' }
const SYSTEM_CLASSES = new Map([
  ['system-cluster-critical', { value: 2_000_000_000 }],
  ['system-node-critical', { value: 2_000_001_000 }],
])
const COMPUTED_FIELDS = [
  ['priority', 'integer value of priority'],
  ['preemptionPolicy', 'string value of PreemptionPolicy'],
] as const

/** Resolves a Pod's PriorityClass, and allows only one class to be the default. */
export const PRIORITY: AdmissionPlugin = {
  name: 'Priority',
  mutate(request, context) {
    const pod = written(request, 'pods', 'CREATE', 'UPDATE')
    if (pod === undefined) return undefined
    if (request.operation === 'CREATE') return withPriority(pod, request, context)
    const { priority = null, preemptionPolicy = null } = objectAt(request.oldObject, 'spec')
    return { ...pod, spec: { priority, preemptionPolicy, ...objectAt(pod, 'spec') } }
  },
  validate(request, context) {
    if (!written(request, resourceText(PRIORITY_CLASSES), 'CREATE', 'UPDATE')?.globalDefault) return
    const current = defaultClassName(context)
    if (current === '' || (request.operation === 'UPDATE' && current === request.name)) return
    throw forbiddenRequest(
      request,
      `PriorityClass ${current} is already marked as default. Only one default can exist`,
    )
  },
}

function withPriority(
  pod: JsonObject,
  request: RequestAttributes,
  context: ChainContext,
): JsonObject {
  const name = stringAt(pod, 'spec', 'priorityClassName') || defaultClassName(context)
  const { value, preemptionPolicy } = name === '' ? {} : classNamed(name, request, context)
  const computed = {
    priority: value ?? 0,
    preemptionPolicy: preemptionPolicy ?? 'PreemptLowerPriority',
  }
  for (const [field, noun] of COMPUTED_FIELDS) {
    const given = fieldAt(pod, 'spec', field)
    if (given === undefined || given === computed[field]) continue
    throw forbiddenRequest(
      request,
      `the ${noun} (${given}) must not be provided in pod spec; priority admission controller computed ${computed[field]} from the given PriorityClass name`,
    )
  }
  return withSpec(pod, { priorityClassName: name, ...computed })
}

function classNamed(name: string, request: RequestAttributes, context: ChainContext): JsonObject {
  const found = context.cluster.get(PRIORITY_CLASSES, '', name) ?? SYSTEM_CLASSES.get(name)
  if (found) return found
  // The prefix is reserved, so no cluster has another class with it.
  if (context.cluster.isComplete || name.startsWith('system-')) {
    throw forbiddenRequest(request, `no PriorityClass with name ${name} was found`)
  }
  const { priority: value = 0, preemptionPolicy = null } = objectAt(request.object, 'spec')
  context.assume(`PriorityClass ${name}, which was not given, exists with the value ${value}`)
  return { value, preemptionPolicy }
}

/** Of several default classes, the lowest priority wins. */
function defaultClassName({ cluster }: ChainContext): string {
  const defaults = cluster.list(PRIORITY_CLASSES).filter((each) => each.globalDefault)
  return getName(defaults.sort((a, b) => Number(a.value) - Number(b.value))[0])
}
