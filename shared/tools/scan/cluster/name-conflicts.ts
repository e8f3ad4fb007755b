import {
  fieldAt,
  getName,
  objectAt,
  stringAt,
  withFields,
  withMetadata,
} from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import { describeLostLabels } from '../../apiserver/input/client-side.ts'
import { getIdentity, placed } from '../../apiserver/input/cluster.ts'
import { updateQuotaStatus } from '../../apiserver/input/quota-ledger.ts'
import { hasLastApplied, lastApplied } from '../../apiserver/merge/last-applied.ts'
import type { InputObject } from '../../apiserver/source.ts'
import { grouped, groupsOf, type NonEmpty } from '../../grouped.ts'
import { getControl } from '../describe.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanFile, ScanInput } from '../input.ts'
import { createParamTest, getApply, getScanned } from './gather.ts'
import { type GivenObject, isLive } from './given.ts'
import { CLUSTER_KINDS, getKind, isAdmissionRule, POLICY } from './kinds.ts'
import { describeListConflict, withoutRepeatedLists } from './library-params.ts'

/** Kustomize and Helm put a namespace on these too, which the API server ignores. */
const CLUSTER_SCOPED =
  /^(Namespace|CustomResourceDefinition|ClusterRole(Binding)?|(Priority|Runtime|Storage|Ingress)Class)$/

/** An object that applies disagree about, and of which no version from the cluster was given. */
export interface Conflict {
  versions: NonEmpty<GivenObject>
  /** A version that differs from the first. */
  differing: GivenObject
  /** The applies that have a version of their own. */
  applies: ReadonlySet<string>
}

export interface ResolvedObjects {
  /** What holds for every apply, unless it has its own version. */
  shared: GivenObject[]
  /** By apply, its versions of the objects that differ between applies. */
  own: Map<string, GivenObject[]>
  conflicts: Conflict[]
}

/** Of a manifest's annotations, the API server's plugins read only these. */
const READ_ANNOTATION = /\/(is-default-class|enforce-mountable-secrets)$/

/**
 * Keeps one object per name and apply. The user's params override a library's, and a manifest
 * overrides the cluster's object. If any other two differ within one apply, neither is used.
 */
export function withoutNameConflicts(
  given: readonly GivenObject[],
  { namespace, old = [], files }: ScanInput,
  diagnostics: ScanDiagnostics,
): ResolvedObjects {
  const isParam = createParamTest(given.filter(isAdmissionRule))
  const scoped = (each: GivenObject) => ({ ...each, object: inScope(each, namespace) })
  const oldNamespaces = [...getScanned(old, new Set(['Namespace']), () => true)].map(scoped)
  const previous = new Map(oldNamespaces.map((each) => [getIdentity(each.object), each.object]))
  const children = grouped(files, ({ rendered }) => rendered?.parent)
  const { shared, own, conflicts }: ResolvedObjects = { shared: [], own: new Map(), conflicts: [] }
  for (const group of groupsOf(given.map(scoped), ({ object }) => getIdentity(object))) {
    const resolve = (versions: readonly GivenObject[]) =>
      resolveName(versions, isParam, previous.get(getIdentity(group[0].object)), diagnostics)
    const held = group.filter(({ from }) => from !== 'files')
    const scanned = group.filter(({ from }) => from === 'files')
    const applies = groupsOf(scanned, ({ apply }) => apply)
    const [first, ...others] = applies.flatMap((each) => resolve([...held, ...each]))
    const getPart = (each: GivenObject) => (isParam(each) ? each.object : getReadPart(each))
    const differing = first && others.find((each) => !isJsonEqual(getPart(each), getPart(first)))
    if (applies.length === 0) shared.push(...resolve(held))
    else if (first && !differing) shared.push(first)
    if (!first || !differing) continue
    const versions = withInherited([first, ...others], children)
    for (const each of versions) {
      const list = own.get(each.apply ?? '') ?? []
      own.set(each.apply ?? '', list)
      list.push(each)
    }
    if (held.length > 0) shared.push(...resolve(held))
    else {
      conflicts.push({
        versions,
        differing,
        applies: new Set(versions.map(({ apply = '' }) => apply)),
      })
      // Without any version, a policy would be passed over instead of being unknown.
      if (isAdmissionRule(first)) shared.push(first)
    }
  }
  return { shared: withoutSharedControls(shared, diagnostics), own, conflicts }
}

/** A release installs into the cluster of the apply that it is in. */
function withInherited(
  given: NonEmpty<GivenObject>,
  children: ReadonlyMap<string | undefined, readonly ScanFile[]>,
): NonEmpty<GivenObject> {
  const versions: NonEmpty<GivenObject> = [...given]
  const applies = new Set(given.map(({ apply }) => apply))
  for (const each of versions) {
    for (const apply of children.get(each.apply ?? '')?.map(getApply) ?? []) {
      if (!applies.has(apply)) versions.push({ ...each, apply })
      applies.add(apply)
    }
  }
  return versions
}

/** The object without the labels and annotations that overlays and charts put on everything. */
function getReadPart(input: GivenObject): JsonObject {
  const { object } = input
  if (object.kind === 'Namespace' || !CLUSTER_KINDS.has(getKind(input))) return object
  const annotations = Object.entries(objectAt(object, 'metadata', 'annotations'))
  const read = annotations.filter(([key]) => READ_ANNOTATION.test(key))
  return withMetadata(object, { labels: undefined, annotations: Object.fromEntries(read) })
}

/** Chooses among the versions of one object. `old` is its version in `--old`. */
function resolveName(
  versions: readonly GivenObject[],
  isParam: (input: InputObject) => boolean,
  old: JsonObject | undefined,
  diagnostics: ScanDiagnostics,
): GivenObject[] {
  const group = withoutRepeatedLists(versions, diagnostics)
  const own = group.filter(({ from }) => from !== 'libraries')
  const isRule = group.some(isAdmissionRule)
  // A library is never applied, so it replaces nothing in the cluster.
  const competing = (isRule && !own.some(isLive)) || own.length === 0 ? group : own
  // A change under review must not weaken the rules that check it.
  const isGuarded = isRule || competing.some(isParam) || competing.some(isLive)
  const yields = (each: GivenObject) => (isGuarded ? isLive(each) : each.from === 'policies')
  if (competing.every(yields)) return agreed(competing, diagnostics)
  const [held] = agreed(competing.filter(yields), diagnostics)
  const [written] = agreed(
    competing.filter((each) => !yields(each)),
    diagnostics,
  )
  if (written === undefined || (held === undefined && competing.some(yields))) return []
  const stored = held?.object ?? (old && !isJsonEqual(old, written.object) ? old : undefined)
  return [stored ? reapplyManifests(stored, written, old, diagnostics) : written]
}

function inScope(input: InputObject, namespace: string | undefined): JsonObject {
  return isAdmissionRule(input) || CLUSTER_SCOPED.test(getKind(input))
    ? withMetadata(input.object, { namespace: undefined })
    : placed(input.object, namespace)
}

function agreed(
  [first, ...others]: readonly GivenObject[],
  diagnostics: ScanDiagnostics,
): GivenObject[] {
  if (first === undefined) return []
  const differing = others.find(({ object }) => !isJsonEqual(object, first.object))
  if (differing === undefined) return [first]
  const message = `${getSubject(differing)} differs from the one at ${describeLocation(first)}, so neither is used`
  const ofLists = describeListConflict(first, differing)
  // Overlays often differ in these, and a check that depends on one becomes unknown.
  if (getKind(first) === 'ServiceAccount')
    diagnostics.notice('info', message, differing.locate?.('metadata.name'))
  else if (ofLists) diagnostics.addError(ofLists.message, ofLists.place)
  else diagnostics.addError(message, differing.locate?.('metadata.name'))
  return []
}

function withoutSharedControls(all: GivenObject[], diagnostics: ScanDiagnostics): GivenObject[] {
  const labelled = all.filter((each) => getKind(each) === POLICY && getControl(each) !== '')
  const dropped = new Set<GivenObject>()
  for (const group of groupsOf(labelled, (each) => getControl(each).toLowerCase())) {
    const [first, ...competing] = group
    // The user's own policies may share a label: the cluster applies them all.
    if (!group.some(({ from }) => from === 'libraries')) continue
    for (const differing of competing) {
      const message = `control ${getControl(first)} is claimed by both ${getName(differing.object)} and ${getName(first.object)} at ${describeLocation(first)}, so neither is used; --skip one by its name`
      diagnostics.addError(message, differing.locate?.('metadata.labels.controlId'))
      dropped.add(first).add(differing)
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

/** Applies a manifest over the cluster's object, which keeps its status and its other labels. */
function reapplyManifests(
  held: JsonObject,
  written: GivenObject,
  old: JsonObject | undefined,
  diagnostics: ScanDiagnostics,
): GivenObject {
  const isManifest = old && stringAt(old, 'metadata', 'uid') === '' && !hasLastApplied(old)
  const earlier = isManifest ? old : lastApplied(old ?? held)
  // kubectl removes the whole map, with the labels of others, once a manifest no longer has one.
  const labels = fieldAt(written.object, 'metadata', 'labels')
  const dropsLabels =
    labels === null ||
    (labels === undefined && fieldAt(earlier, 'metadata', 'labels') !== undefined)
  const ofOthers = (field: string) => {
    if (field === 'labels' && dropsLabels) return []
    const own = {
      ...objectAt(earlier, 'metadata', field),
      ...objectAt(written.object, 'metadata', field),
    }
    return Object.entries(objectAt(held, 'metadata', field)).filter(
      ([key]) => !Object.hasOwn(own, key),
    )
  }
  // kubectl removes what a manifest sets to null.
  const merged = (field: string) =>
    Object.fromEntries(
      [...ofOthers(field), ...Object.entries(objectAt(written.object, 'metadata', field))].filter(
        ([, value]) => value !== null,
      ),
    )
  const kept = ofOthers('labels').flatMap(([key]) => (key === NAMESPACE_NAME_LABEL ? [] : key))
  const place = written.locate?.('metadata.name')
  diagnostics.notice(
    'assumed',
    "this object is applied first, and replaces the cluster's version",
    place,
  )
  if (earlier === undefined && kept.length > 0 && held.kind === 'Namespace') {
    diagnostics.notice(
      'assumed',
      `namespace ${getName(held)} keeps the labels that its manifest lacks: ${kept.join(', ')}`,
      place,
    )
  }
  const object = withMetadata(written.object, {
    labels: merged('labels'),
    annotations: merged('annotations'),
  })
  const quota =
    held.kind === 'ResourceQuota' && held.status !== undefined
      ? updateQuotaStatus(object, objectAt(held, 'status'))
      : undefined
  for (const text of [describeLostLabels(held, object), quota?.assumption])
    if (text !== undefined) diagnostics.notice('assumed', text, place)
  return { ...written, object: withFields(object, { status: quota?.status ?? held.status }) }
}
