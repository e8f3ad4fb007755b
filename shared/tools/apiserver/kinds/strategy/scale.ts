import { objectAt, objectsAt, stringAt, stringsAt, withFields } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { compareTexts } from '../../../../policy/types.ts'
import type { ServedResource } from '../../catalog.ts'
import { copyFields, valueAt } from './edit.ts'

const IDENTITY = ['name', 'namespace', 'uid', 'resourceVersion', 'creationTimestamp']

/** The `scale` subresource of a workload or a custom resource. `resource` is that of the parent. */
export function toScale(parent: JsonObject, resource: ServedResource): JsonObject {
  const { custom } = resource.kind
  const paths = objectAt(custom?.version, 'subresources', 'scale')
  const read = (name: string, builtIn = '') =>
    valueAt(parent, stringAt(paths, name).slice(1) || builtIn)
  const written = objectAt(parent, 'spec', 'selector')
  // A ReplicationController's selector is a plain map.
  const selector = custom
    ? read('labelSelectorPath')
    : selectorText(resource.gvr.group === '' ? { matchLabels: written } : written)
  return {
    kind: 'Scale',
    apiVersion: 'autoscaling/v1',
    metadata: copyFields(objectAt(parent, 'metadata'), {}, ...IDENTITY),
    spec: withFields({}, { replicas: read('specReplicasPath', 'spec.replicas') || undefined }),
    status: withFields(
      {},
      {
        replicas: read('statusReplicasPath', 'status.replicas') ?? 0,
        selector: selector || undefined,
      },
    ),
  }
}

function selectorText(selector: JsonObject): string {
  const terms = [
    ...Object.entries(objectAt(selector, 'matchLabels')).map(([key, value]) => ({
      key,
      text: `${key}=${value}`,
    })),
    ...objectsAt(selector, 'matchExpressions').map((term) => ({
      key: stringAt(term, 'key'),
      text: termText(term),
    })),
  ]
  return terms
    .sort((a, b) => compareTexts(a.key, b.key))
    .map(({ text }) => text)
    .join(',')
}

function termText(term: JsonObject): string {
  const [key, operator] = [stringAt(term, 'key'), stringAt(term, 'operator')]
  if (operator === 'Exists') return key
  if (operator === 'DoesNotExist') return `!${key}`
  return `${key} ${operator.toLowerCase()} (${stringsAt(term, 'values').sort().join(',')})`
}
