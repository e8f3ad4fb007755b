import { fieldAt, objectAt, objectsAt } from '../../../../json/fields.ts'
import { canonicalJson, getOwn, type JsonObject } from '../../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../context.ts'
import { amountsAt, compareAmounts } from './amounts.ts'
import { withSpec, written } from './requests.ts'

const RUNTIME_CLASSES = { group: 'node.k8s.io', resource: 'runtimeclasses' }

/** Gives a Pod the overhead, node selector and tolerations of its RuntimeClass. */
export const RUNTIME_CLASS: AdmissionPlugin = {
  name: 'RuntimeClass',
  mutate(request, context) {
    const pod = written(request, 'pods', 'CREATE')
    const runtime = pod && getClass(request, context)
    if (!pod || !runtime) return undefined
    if (runtime.overhead && fieldAt(pod, 'spec', 'overhead')) checkOverhead(request, runtime)
    return withSpec(pod, {
      ...(runtime.overhead !== undefined && {
        overhead: objectAt(runtime, 'overhead', 'podFixed'),
      }),
      ...(runtime.scheduling !== undefined &&
        schedulingFields(request, objectAt(runtime, 'scheduling'))),
    })
  },
  validate(request, context) {
    const pod = written(request, 'pods', 'CREATE')
    const runtime = pod && getClass(request, context)
    if (runtime?.overhead) checkOverhead(request, runtime)
    else if (fieldAt(pod, 'spec', 'overhead')) {
      throw forbiddenRequest(
        request,
        'pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead',
      )
    }
  },
}

function getClass(request: RequestAttributes, context: ChainContext): JsonObject | undefined {
  const { runtimeClassName: name, overhead } = objectAt(request.object, 'spec')
  if (typeof name !== 'string') return undefined
  const found = context.cluster.get(RUNTIME_CLASSES, '', name)
  if (found) return found
  if (context.cluster.isComplete || name === '') {
    throw forbiddenRequest(request, `pod rejected: RuntimeClass ${JSON.stringify(name)} not found`)
  }
  context.assume(`RuntimeClass ${name}, which was not given, exists and adds nothing to the Pod`)
  return overhead ? { overhead: { podFixed: overhead } } : {}
}

function checkOverhead(request: RequestAttributes, runtime: JsonObject): void {
  const own = amountsAt(request.object, 'spec', 'overhead')
  const fixed = amountsAt(runtime, 'overhead', 'podFixed')
  const isSame = ([name, amount]: [string, string]) =>
    own.has(name) && compareAmounts(own.get(name) ?? '0', amount) === 0
  if (own.size === fixed.size && [...fixed].every(isSame)) return
  throw forbiddenRequest(
    request,
    "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead",
  )
}

function schedulingFields(request: RequestAttributes, scheduling: JsonObject): JsonObject {
  const spec = objectAt(request.object, 'spec')
  const [own, required] = [objectAt(spec, 'nodeSelector'), objectAt(scheduling, 'nodeSelector')]
  for (const [key, value] of Object.entries(required)) {
    if ((getOwn(own, key) ?? value) === value) continue
    throw forbiddenRequest(
      request,
      `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${value}; pod.spec.nodeSelector[${key}] = ${own[key]}`,
    )
  }
  const tolerations = [...objectsAt(spec, 'tolerations'), ...objectsAt(scheduling, 'tolerations')]
  return { nodeSelector: { ...own, ...required }, tolerations: withoutRedundant(tolerations) }
}

/** Drops each toleration that another covers for at least as long. */
function withoutRedundant(tolerations: JsonObject[]): JsonObject[] {
  const distinct = [...new Map(tolerations.map((each) => [canonicalJson(each), each])).values()]
  const seconds = (each: JsonObject) => Number(each.tolerationSeconds ?? Number.MAX_VALUE)
  const longest = new Map(
    distinct.toSorted((a, b) => seconds(a) - seconds(b)).map((each) => [getReach(each), each]),
  )
  return distinct.filter((narrow) =>
    coveringReaches(narrow)
      .map((reach) => longest.get(reach) ?? narrow)
      .every((wide) => wide === narrow || seconds(wide) < seconds(narrow)),
  )
}

/** Which taints a toleration is for. */
function getReach({ operator = '', key = '', value = '', effect = '' }: JsonObject): string {
  return canonicalJson([operator, key, value, effect])
}

/** The API server compares values only if the narrower toleration spells out `Equal`. */
function coveringReaches({ operator, key = '', value = '', effect = '' }: JsonObject): string[] {
  const wider: JsonObject[] = [{ operator: 'Exists' }, { operator: 'Exists', key }]
  if (operator === 'Equal') wider.push({ operator, key, value }, { key, value })
  return wider.flatMap((each) => [getReach(each), getReach({ ...each, effect })])
}
