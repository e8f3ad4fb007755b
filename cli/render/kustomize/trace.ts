import path from 'node:path'
import { fieldAt, getName, objectAt, stringAt } from '#shared/json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { splitFieldPath } from '#shared/tools/apiserver/input/objects.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { Rendering, ScanFile, ScanManifest } from '#shared/tools/scan/input.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'
import { placeInFile } from '#shared/tools/scan/rendered.ts'
import type { FieldSteps, RenderSource, ScanRegion } from '#shared/tools/scan/report.ts'
import { hasOrigins } from './build.ts'
import { parseDocuments, Refusal } from './files.ts'
import type { Root } from './tree.ts'

const ORIGIN = 'config.kubernetes.io/origin'

/** The objects of some files, by kind. */
type Index = ReadonlyMap<string, readonly ScanManifest[]>

/** Leads rendered objects back to their files. It keeps the parsed files of one root at a time. */
export class Tracer {
  readonly #read: (real: string) => ScanFile
  readonly #indexes = new Map<unknown, Index>()
  #root: Root | undefined

  constructor(read: (real: string) => ScanFile) {
    this.#read = read
  }

  toRendering(root: Root, from: RenderSource): Rendering {
    const used = root.parts.flatMap(({ files }) => files)
    const patches = [
      ...new Set(used.filter(({ role }) => role === 'patch').map(({ real }) => this.#read(real))),
    ]
    const origins = new Map<string, ScanFile>()
    for (const { file } of root.parts) origins.set(file, this.#read(file))
    for (const { role, absolute, real } of used)
      if (role === 'resource') origins.set(absolute, this.#read(real))
    const isRenamed = createRenameTest(root)

    const trace = (manifest: ScanManifest): ScanManifest => {
      if (this.#root !== root) this.#indexes.clear()
      this.#root = root
      const { object } = manifest
      const origin = takeOrigin(object, hasOrigins(root.top))
      const file = origins.get(path.resolve(root.top.folder, origin))
      const kind = stringAt(object, 'kind')
      const source = file && findSource(object, this.#index(file, [file]).get(kind), isRenamed)
      const own = (this.#index(patches, patches).get(kind) ?? []).filter(
        (patch) => source && isPatchOf(patch.object, source.object),
      )
      const locate = (steps: FieldSteps): ScanRegion =>
        (source && locateField(object, steps, source, own)) ?? placeInFile(file?.name ?? from.file)
      return {
        object,
        locate,
        input: { object, locate: (field) => locate(splitFieldPath(field, object)) },
        template: undefined,
        directives: source ? [source, ...own].flatMap(({ directives }) => directives) : [],
        original: source?.object,
      }
    }
    return { from, sources: [...new Set([...origins.values(), ...patches])], trace }
  }

  #index(key: unknown, files: readonly ScanFile[]): Index {
    return this.#indexes.getOrInsertComputed(key, () => {
      const manifests = files.flatMap((file) => [...readManifests(file)])
      const objects = manifests.filter((each) => 'object' in each)
      return grouped(objects, ({ object }) => stringAt(object, 'kind'))
    })
  }
}

/** Returns the file that an object's annotation names, and removes that unless the user wants it. */
export function takeOrigin(object: JsonObject, isKept: boolean): string {
  const metadata = objectAt(object, 'metadata')
  const annotations = objectAt(metadata, 'annotations')
  const text = annotations[ORIGIN]
  if (typeof text !== 'string') return ''
  if (!isKept) delete annotations[ORIGIN]
  if (Object.keys(annotations).length === 0) delete metadata.annotations
  try {
    const [origin] = parseDocuments(ORIGIN, text)
    return stringAt(origin, 'path') || stringAt(origin, 'configuredIn')
  } catch (thrown) {
    if (thrown instanceof Refusal) return ''
    throw thrown
  }
}

type RenameTest = (written: string, rendered: string) => boolean

/** Returns a test for whether the prefixes and suffixes of a root can turn one name into another. */
function createRenameTest({ parts }: Root): RenameTest {
  const list = (field: string) => parts.flatMap(({ document }) => stringAt(document, field) || [])
  const [prefixes, suffixes] = [list('namePrefix'), list('nameSuffix')]
  return (written, rendered) => {
    for (let at = rendered.indexOf(written); at >= 0; at = rendered.indexOf(written, at + 1)) {
      const [before, after] = [rendered.slice(0, at), rendered.slice(at + written.length)]
      if (isMadeOf(before, prefixes) && isMadeOf(after, suffixes)) return true
      if (written === '') break
    }
    return false
  }
}

function isMadeOf(text: string, pieces: readonly string[]): boolean {
  if (text.length > pieces.join('').length) return false
  const ends = new Set([0])
  for (const end of ends)
    for (const piece of pieces) if (text.startsWith(piece, end)) ends.add(end + piece.length)
  return ends.has(text.length)
}

/** A guess could lend one object the ignore comment of another, so doubt gives undefined. */
function findSource(
  object: JsonObject,
  ofKind: readonly ScanManifest[] | undefined,
  isRenamed: RenameTest,
): ScanManifest | undefined {
  if (ofKind === undefined || ofKind.length === 1) return ofKind?.[0]
  const named = ofKind.filter((each) => isRenamed(getName(each.object), getName(object)))
  if (named.length <= 1) return named[0]
  if (new Set(named.map((each) => getName(each.object))).size > 1) return undefined
  const placed = named.filter((each) => getNamespace(each.object) === getNamespace(object))
  return placed.length === 1 ? placed[0] : undefined
}

function isPatchOf(patch: JsonObject, source: JsonObject): boolean {
  return (
    getName(patch) === getName(source) && ['', getNamespace(source)].includes(getNamespace(patch))
  )
}

function getNamespace(object: JsonObject): string {
  return stringAt(object, 'metadata', 'namespace')
}

/** Returns the line of the source, or of the one patch, that has the value which was rendered. */
function locateField(
  object: JsonObject,
  steps: FieldSteps,
  source: ScanManifest,
  patches: readonly ScanManifest[],
): ScanRegion | undefined {
  if (steps.length === 0) return source.locate(steps)
  const inSource = findSameValue(object, source.object, steps)
  if (inSource) return source.locate(inSource)
  const [only, second] = patches.flatMap((patch) => {
    const inPatch = findSameValue(object, patch.object, steps)
    return inPatch?.length === steps.length && hasField(patch.object, inPatch)
      ? patch.locate(inPatch)
      : []
  })
  return second === undefined ? only : undefined
}

/** Returns the path at which `written` has the same value, or lacks the same field. */
function findSameValue(
  object: JsonObject,
  written: JsonObject,
  steps: FieldSteps,
): FieldSteps | undefined {
  let [rendered, source]: (JsonValue | undefined)[] = [object, written]
  const found: (string | number)[] = []
  for (const step of steps) {
    const own = Array.isArray(rendered) ? findItem(rendered, Number(step), source) : step
    if (own === undefined) return undefined
    found.push(own)
    rendered = getChild(rendered, step)
    source = getChild(source, own)
    if (rendered === undefined || source === undefined)
      return rendered === source ? found : undefined
  }
  return isJsonEqual(rendered ?? null, source ?? null) ? found : undefined
}

/** A patch can move the items of a list, so they are matched by name or by value. */
function findItem(
  items: readonly JsonValue[],
  index: number,
  source: JsonValue | undefined,
): number | undefined {
  const item = items[index]
  if (item === undefined || !Array.isArray(source)) return undefined
  const name = fieldAt(item, 'name')
  const isEqual = (each: JsonValue | undefined) => each !== undefined && isJsonEqual(each, item)
  if (isEqual(source[index])) return index
  const matches = source.flatMap((each, at) =>
    (typeof name === 'string' ? fieldAt(each, 'name') === name : isEqual(each)) ? at : [],
  )
  if (matches.length === 1) return matches[0]
  return name === undefined && items.length === 1 && source.length === 1 ? 0 : undefined
}

function getChild(value: JsonValue | undefined, step: string | number): JsonValue | undefined {
  if (Array.isArray(value)) return value[Number(step)]
  return value !== undefined && isJsonObject(value) ? fieldAt(value, String(step)) : undefined
}

function hasField(object: JsonObject, steps: FieldSteps): boolean {
  return steps.reduce<JsonValue | undefined>(getChild, object) !== undefined
}
