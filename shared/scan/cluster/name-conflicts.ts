import { getName, objectAt, stringAt, withFields, withMetadata } from '../../apiserver/fields.ts'
import { getIdentity, placed } from '../../apiserver/input/cluster.ts'
import { lastApplied } from '../../apiserver/merge/last-applied.ts'
import type { InputObject } from '../../apiserver/source.ts'
import { groupsOf } from '../../grouped.ts'
import { isJsonEqual, type JsonObject, type JsonValue } from '../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import { getControl } from '../describe.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { createParamTest, type GivenObject } from './gather.ts'
import { getKind, isAdmissionRule, POLICY } from './kinds.ts'

/** Kustomize and Helm put a namespace on these too, which the API server ignores. */
const CLUSTER_SCOPED =
  /^(Namespace|CustomResourceDefinition|ClusterRole(Binding)?|(Priority|Runtime|Storage|Ingress)Class)$/

/**
 * Keeps one object per name. The user's params override a library's, and a manifest overrides the
 * cluster's object. If any other two differ, neither is used.
 */
export function withoutNameConflicts(
  given: readonly GivenObject[],
  namespace: string | undefined,
  diagnostics: ScanDiagnostics,
): GivenObject[] {
  const isParam = createParamTest(given.filter(isAdmissionRule))
  const all = given.map((each) => ({ ...each, object: inScope(each, namespace) }))
  const named = groupsOf(all, ({ object }) => getIdentity(object)).flatMap((group) => {
    const own = group.filter(({ from }) => from !== 'libraries')
    const isRule = group.some(isAdmissionRule)
    // A library is never applied, so it replaces nothing in the cluster.
    const rivals = (isRule && !own.some(isLive)) || own.length === 0 ? group : own
    // A change under review must not weaken the rules that check it.
    const isGuarded = isRule || rivals.some(isParam) || rivals.some(isLive)
    return applied(rivals, isGuarded ? isLive : ({ from }) => from === 'policies', diagnostics)
  })
  return withoutSharedControls(named, diagnostics)
}

function inScope(input: InputObject, namespace: string | undefined): JsonObject {
  return isAdmissionRule(input) || CLUSTER_SCOPED.test(getKind(input))
    ? withMetadata(input.object, { namespace: undefined })
    : placed(input.object, namespace)
}

function applied(
  group: readonly GivenObject[],
  yields: (each: GivenObject) => boolean,
  diagnostics: ScanDiagnostics,
): GivenObject[] {
  if (group.every(yields) || !group.some(yields)) return agreed(group, diagnostics)
  const [held] = agreed(group.filter(yields), diagnostics)
  const [written] = agreed(
    group.filter((each) => !yields(each)),
    diagnostics,
  )
  return held && written ? [reapplyManifests(held, written, diagnostics)] : []
}

function agreed(
  [first, ...others]: readonly GivenObject[],
  diagnostics: ScanDiagnostics,
): GivenObject[] {
  if (first === undefined) return []
  const rival = others.find(({ object }) => !isJsonEqual(object, first.object))
  if (rival === undefined) return [first]
  const message = `${getSubject(rival)} differs from the one at ${describeLocation(first)}, so neither is used`
  // Overlays often differ in these, and a check that depends on one becomes unknown.
  if (getKind(first) === 'ServiceAccount')
    diagnostics.notice('info', message, rival.locate?.('metadata.name'))
  else diagnostics.addError(message, rival.locate?.('metadata.name'))
  return []
}

function withoutSharedControls(all: GivenObject[], diagnostics: ScanDiagnostics): GivenObject[] {
  const labelled = all.filter((each) => getKind(each) === POLICY && getControl(each) !== '')
  const dropped = new Set<GivenObject>()
  for (const group of groupsOf(labelled, (each) => getControl(each).toLowerCase())) {
    const [first, ...rivals] = group
    // The user's own policies may share a label: the cluster applies them all.
    if (!group.some(({ from }) => from === 'libraries')) continue
    for (const rival of rivals) {
      const message = `control ${getControl(first)} is claimed by both ${getName(rival.object)} and ${getName(first.object)} at ${describeLocation(first)}, so neither is used; --skip one by its name`
      diagnostics.addError(message, rival.locate?.('metadata.labels.controlId'))
      dropped.add(first).add(rival)
    }
  }
  return all.filter((each) => !dropped.has(each))
}

function getSubject(input: InputObject): string {
  return `${getKind(input)} ${JSON.stringify(getName(input.object))}`
}

function describeLocation({ locate }: InputObject): string {
  const place = locate?.('metadata.name')
  return `${place?.file}:${place?.line}`
}

/** True for an object as `kubectl get` prints it, among those that describe the cluster. */
export function isLive({ object, from }: GivenObject): boolean {
  return from === 'policies' && stringAt(object, 'metadata', 'uid') !== ''
}

/** Applies a manifest over the cluster's object, which keeps its status and its other labels. */
function reapplyManifests(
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
