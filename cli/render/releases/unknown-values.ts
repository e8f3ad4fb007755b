import { fieldAt } from '#shared/json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonValue, mapStrings } from '#shared/json.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import type { ScanFile, ScanManifest, UnknownValues } from '#shared/tools/scan/input.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import type { FieldSteps } from '#shared/tools/scan/report.ts'
import type { Release } from '../helm/release.ts'
import { toYaml } from '../kustomize/files.ts'
import type { MissingValues } from './install.ts'
import { getManifestKey, pairManifests } from './pairs.ts'
import type { ReleaseVariables } from './variables.ts'

/** What the values that only the cluster has may change in the output of a chart, by `getManifestKey`. */
export type Effects = Map<string, Omit<UnknownValues, 'variables'>>

interface Rendered {
  release: Release
  file: ScanFile
  /** Renders the chart with other values. Undefined if Helm refuses them. */
  renderAgain(release: Release): Promise<ScanFile | undefined>
}

/**
 * A stand-in shows where a template prints a value, but not what it decides by one. So the chart is
 * rendered again with those values empty, and every field that differs is unknown.
 */
export async function findEffectsOfVariables(
  { release, file, renderAgain }: Rendered,
  variables: ReleaseVariables,
): Promise<Effects> {
  const { emptied, standIns } = withEmptyValues(release, variables)
  const reason = variables.findReason(standIns.join())
  const objects: Effects = new Map()
  if (reason === undefined) return objects
  const other = await renderAgain(emptied)
  const twins = listManifests([other ?? file])
  const isPrinted = (value: JsonValue | undefined) =>
    typeof value === 'string' && variables.findReason(value) !== undefined
  for (const [own, twin] of pairManifests(listManifests([file]), twins)) {
    const paths = listDifferences(own.object, (twin ?? own).object).filter(
      (path) => !isPrinted(fieldAt(own.object, ...path)),
    )
    // An object that may not exist cannot certainly fail.
    const doubt = twin ? undefined : { reason, isCertain: () => false, keepsPasses: true }
    objects.set(getManifestKey(own), { fields: paths.map((path) => ({ path, reason })), doubt })
  }
  return objects
}

/**
 * A missing file can set any value but those that override it. A field is certain if it comes from
 * these, which a rendering without them shows, or if its template prints it whatever the values.
 */
export async function findEffectsOfFile(
  { release, file, renderAgain }: Rendered,
  { reason, after }: MissingValues,
): Promise<Effects> {
  const values = release.values.slice(0, after)
  const other = (await renderAgain({ ...release, values, parameters: [] })) ?? file
  const templates = new Map(file.rendered?.sources?.map(({ name, text }) => [name, text]))
  const objects: Effects = new Map()
  for (const [own, twin = own] of pairManifests(listManifests([file]), listManifests([other]))) {
    const overridden = listDifferences(own.object, twin.object)
    const isCertain = (path: FieldSteps) =>
      overridden.some((start) => start.every((step, at) => step === path[at])) ||
      isLiteral(own, path, templates)
    objects.set(getManifestKey(own), { doubt: { reason, isCertain, keepsPasses: false } })
  }
  return objects
}

/** Empties each value that consists of one unknown variable. A longer string is left as it is. */
function withEmptyValues(release: Release, variables: ReleaseVariables) {
  const standIns: string[] = []
  function empty(text: string): string {
    if (!variables.isStandIn(text)) return text
    standIns.push(text)
    return ''
  }
  const values = release.values.map((file) => {
    if (!('text' in file) || variables.findReason(file.text) === undefined) return file
    const value = readInputDocuments(file.name, file.text).documents[0]?.value
    // SOPS keeps its own, partly encrypted, settings beside the values.
    const edit = (text: string, path: FieldSteps) => (path[0] === 'sops' ? text : empty(text))
    return isJsonObject(value) ? { ...file, text: toYaml(mapStrings(value, edit)) } : file
  })
  const parameters = (release.parameters ?? []).map((each) =>
    'value' in each ? { ...each, value: empty(each.value) } : each,
  )
  return { emptied: { ...release, values, parameters }, standIns }
}

function listDifferences(
  one: JsonValue | undefined,
  other: JsonValue | undefined,
  path: FieldSteps = [],
): FieldSteps[] {
  if (Array.isArray(one) && Array.isArray(other) && one.length === other.length)
    return one.flatMap((item, at) => listDifferences(item, other[at], [...path, at]))
  if (isJsonObject(one) && isJsonObject(other))
    return Object.keys({ ...one, ...other }).flatMap((key) =>
      listDifferences(fieldAt(one, key), fieldAt(other, key), [...path, key]),
    )
  return isJsonEqual(one ?? null, other ?? null) ? [] : [path]
}

/** True for a field on a line without an action, outside of every `if`, `with` and `range`. */
function isLiteral(
  manifest: ScanManifest,
  path: FieldSteps,
  templates: ReadonlyMap<string, string>,
): boolean {
  const { file, line, isFileOnly } = manifest.locate(path)
  const lines = (templates.get(file) ?? '').split('\n', line)
  const count = (actions: RegExp) => lines.join('\n').match(actions)?.length ?? 0
  if (isFileOnly || lines.at(-1)?.includes('{{')) return false
  return count(/\{\{-?\s*(if|with|range|define|block)\b/g) === count(/\{\{-?\s*end\b/g)
}
