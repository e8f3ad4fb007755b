import { getName, objectAt, stringAt, withFields, withMetadata } from '../../apiserver/fields.ts'
import { lastApplied } from '../../apiserver/merge/last-applied.ts'
import type { JsonObject, JsonValue } from '../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { GivenObject } from './gather.ts'

/** True for an object as `kubectl get` prints it, among those that describe the cluster. */
export function isLive({ object, from }: GivenObject): boolean {
  return from === 'policies' && stringAt(object, 'metadata', 'uid') !== ''
}

/** Applies a manifest over the cluster's object, which keeps its status and its other labels. */
export function reapplyManifests(
  held: GivenObject,
  written: GivenObject,
  diagnostics: ScanDiagnostics,
): GivenObject {
  const earlier = lastApplied(held.object)
  const ofOthers = (field: string) => {
    const own = {
      ...objectAt(earlier, 'metadata', field),
      ...objectAt(written.object, 'metadata', field),
    }
    return Object.entries(objectAt(held.object, 'metadata', field)).filter(
      ([key]) => !Object.hasOwn(own, key),
    )
  }
  const merged = (field: string) => ({
    ...Object.fromEntries(ofOthers(field)),
    ...objectAt(written.object, 'metadata', field),
  })
  const kept = ofOthers('labels').flatMap(([key]) => (key === NAMESPACE_NAME_LABEL ? [] : key))
  const place = written.locate?.('metadata.name')
  diagnostics.notice('assumed', "this is applied first, and replaces the cluster's version", place)
  if (earlier === undefined && kept.length > 0 && held.object.kind === 'Namespace') {
    diagnostics.notice(
      'assumed',
      `namespace ${getName(held.object)} keeps the labels that its manifest lacks: ${kept.join(', ')}`,
      place,
    )
  }
  const object = withMetadata(written.object, {
    labels: merged('labels'),
    annotations: merged('annotations'),
  })
  return { ...written, object: withFields(object, { status: getStatus(held.object, object) }) }
}

/** Admission reads a quota's limits from its status, where a controller copies the new ones. */
function getStatus({ kind, status }: JsonObject, written: JsonObject): JsonValue | undefined {
  if (kind !== 'ResourceQuota' || status === undefined) return status
  const hard = objectAt(written, 'spec', 'hard')
  const none = Object.fromEntries(Object.keys(hard).map((name) => [name, '0']))
  return { hard, used: { ...none, ...objectAt(status, 'used') } }
}
