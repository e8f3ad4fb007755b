import path from 'node:path'
import { findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import {
  BUILTIN_FIELDS,
  type Fields,
  HELM_FIELDS,
  isEmpty,
  KUSTOMIZATION_FIELDS,
  listChangingFields,
  type Reference,
  type Shape,
  TYPE_FIELDS,
} from '#cli/common/gitops/kustomize-fields.ts'
import { withSlashes } from '#cli/files/paths.ts'
import { fieldAt, stringAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import {
  type LocalPath,
  parseDocuments,
  Refusal,
  readDocuments,
  resolveLocal,
  toYaml,
} from './files.ts'

/** Folders of generators or transformers in one kustomization. Real ones have a few. */
const MAX_CONFIG_FOLDERS = 100

/** A file name has neither a line break nor a mapping in it. */
const INLINE = /\n|^\s*\{|: /

export interface UsedFile extends LocalPath {
  /** Only a `resource` holds whole objects. */
  role: 'resource' | 'patch' | 'input'
}

/** A kustomization file that the guard has read. All paths of folders are real ones. */
export interface Kustomization {
  folder: string
  file: string
  /**
   * What kustomize is given instead of the file. It holds only what was checked, so no difference
   * between two YAML parsers can hide a field from the guard.
   */
  document: JsonObject
  isComponent: boolean
  /** False if it only lists resources. */
  isChanging: boolean
  files: UsedFile[]
  /** The folders of its bases and components. */
  includes: string[]
  /** Folders that hold its generators and transformers. `document` has these inline. */
  configFolders: string[]
  /** If there is one, it must not be built. */
  refusals: Refusal[]
  needsHelm: boolean
}

export interface GuardScope {
  repository: string
  /** Called before a path is read, also if it does not exist. */
  onPath(absolute: string): void
}

/**
 * Reads the kustomization of a folder, and checks everything that it names. `amend` changes it as
 * Flux does; it gets undefined if the folder has no kustomization file.
 */
export function checkKustomization(
  folder: string,
  scope: GuardScope,
  amend?: (written: JsonObject | undefined) => JsonObject,
): Kustomization {
  return new Guard(folder, scope).check(amend)
}

class Guard {
  readonly #scope: GuardScope
  readonly #result: Kustomization

  constructor(folder: string, scope: GuardScope) {
    this.#scope = scope
    this.#result = {
      folder,
      file: path.join(folder, 'kustomization.yaml'),
      document: {},
      isComponent: false,
      isChanging: false,
      files: [],
      includes: [],
      configFolders: [],
      refusals: [],
      needsHelm: false,
    }
  }

  check(amend?: (written: JsonObject | undefined) => JsonObject): Kustomization {
    const result = this.#result
    const [file] = findKustomizationFiles(result.folder)
    result.file = file ?? result.file
    const written = this.#attempt(() => {
      const own = file || !amend ? this.#readKustomization(result.folder) : undefined
      return amend ? amend(own) : own
    })
    result.document = this.#checkFields(written ?? {}, KUSTOMIZATION_FIELDS)
    result.isComponent = result.document.kind === 'Component'
    result.isChanging = result.isComponent || listChangingFields(written ?? {}).length > 0
    return result
  }

  /** A refusal does not end the reading, because the other files must still be told apart. */
  #attempt<Value>(work: () => Value): Value | undefined {
    try {
      return work()
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown
      this.#result.refusals.push(thrown)
      return undefined
    }
  }

  #resolve(written: string, folder = this.#result.folder): LocalPath {
    return resolveLocal(written, folder, this.#scope.repository, this.#scope.onPath)
  }

  #readKustomization(folder: string): JsonObject {
    const [file, second] = findKustomizationFiles(folder)
    if (file === undefined) this.#scope.onPath(path.join(folder, 'kustomization.yaml'))
    if (file === undefined) throw new Refusal('does not exist')
    if (second !== undefined) throw new Refusal(`has ${path.basename(second)} beside it`)
    const [written = {}] = readDocuments(this.#resolve(path.basename(file), folder))
    if (!isJsonObject(written)) throw new Refusal('is not a mapping')
    return written
  }

  /** Kustomize ignores the case of keys. The result spells them in one way. */
  #checkFields(written: JsonObject, fields: Fields): JsonObject {
    const checked: JsonObject = {}
    for (const [key, value] of Object.entries(written)) {
      this.#attempt(() => {
        const lower = key.toLowerCase()
        if (HELM_FIELDS.includes(lower) && isEmpty(value)) return
        if (HELM_FIELDS.includes(lower)) this.#refuseCharts([value].flat())
        const [name, shape] =
          Object.entries(fields).find(([each]) => each.toLowerCase() === lower) ?? []
        if (name === undefined || shape === undefined)
          throw new Refusal(`has the unknown field ${JSON.stringify(key)}`)
        const isRepeated = Object.hasOwn(checked, name)
        checked[name] = this.#checkValue(name, value, shape)
        if (isRepeated) throw new Refusal(`has the field ${name} twice`)
      })
    }
    return checked
  }

  #checkValue(name: string, value: JsonValue, shape: Shape): JsonValue {
    if (shape === 'data' || value === null) return value
    if (shape === 'configs' || isListShape(shape)) {
      if (!Array.isArray(value)) throw new Refusal(`has a field ${name} that is not a list`)
      if (shape === 'configs') return this.#checkConfigs(value.map((each) => asText(name, each)))
      return value.map(
        (each) => this.#attempt(() => this.#checkValue(name, each, shape[0])) ?? null,
      )
    }
    if (typeof shape === 'string') return this.#checkReference(asText(name, value), shape)
    if (isJsonObject(value)) return this.#checkFields(value, shape)
    // Old kustomizations list bare file names under `patches`. Those files are still patches.
    if (typeof value === 'string' && shape.path === 'patch') this.#checkReference(value, 'patch')
    throw new Refusal(`needs a mapping in ${name}`)
  }

  #checkReference(written: string, reference: Reference): string {
    const { folder, files, includes } = this.#result
    if (written === '' && reference !== 'resource') return written
    if (reference === 'patch or text' && INLINE.test(written))
      return `${parseDocuments('an inline patch', written).map(toYaml).join('\n---\n')}\n`
    const key = reference === 'keyed input' ? written.slice(0, written.indexOf('=') + 1) : ''
    const found = this.#resolve(written.slice(key.length))
    if (!found.isFolder) {
      const role = reference === 'resource' ? reference : isPatch(reference) ? 'patch' : 'input'
      files.push({ ...found, role })
    } else if (reference === 'resource') includes.push(found.real)
    else throw new Refusal(`names the folder ${JSON.stringify(written)} where a file belongs`)
    // The copy has no links, and nothing that starts with a dot is remote.
    return `${key}./${withSlashes(path.relative(folder, found.isFolder ? found.real : found.absolute))}`
  }

  /** Kustomize runs the inline ones first. Their paths start from the kustomization that runs them. */
  #checkConfigs(entries: readonly string[]): string[] {
    const inline = entries.filter((each) => INLINE.test(each))
    const filed = entries.filter((each) => !INLINE.test(each))
    const configs = [
      ...inline.flatMap((each) => this.#attempt(() => parseDocuments('a transformer', each)) ?? []),
      ...filed.flatMap((each) => this.#attempt(() => this.#readConfigs(each)) ?? []),
    ]
    return configs.flatMap((each) => this.#attempt(() => toYaml(this.#checkConfig(each))) ?? [])
  }

  #readConfigs(written: string, folder?: string): JsonValue[] {
    const { files, configFolders } = this.#result
    const found = this.#resolve(written, folder)
    if (!found.isFolder) {
      files.push({ ...found, role: 'input' })
      return readDocuments(found)
    }
    if (configFolders.push(found.real) > MAX_CONFIG_FOLDERS)
      throw new Refusal(`names more than ${MAX_CONFIG_FOLDERS} folders of transformers`)
    const inner = this.#readKustomization(found.real)
    const listed = ['resources', 'bases'].flatMap((name) => getField(inner, name) ?? [])
    const configs = listed.flatMap((each) =>
      this.#readConfigs(asText('resources', each), found.real),
    )
    // A patch could put a URL into a transformer after it was checked.
    if (listChangingFields(inner).length === 0) return configs
    throw new Refusal(`takes transformers from ${JSON.stringify(written)}, which changes them`)
  }

  #checkConfig(config: JsonValue): JsonObject {
    const [apiVersion, kind] = [stringAt(config, 'apiVersion'), stringAt(config, 'kind')]
    if (apiVersion === 'builtin' && kind === 'HelmChartInflationGenerator')
      this.#refuseCharts([config])
    const fields = apiVersion === 'builtin' ? BUILTIN_FIELDS.get(kind) : undefined
    if (fields && isJsonObject(config))
      return this.#checkFields(config, { ...TYPE_FIELDS, ...fields })
    throw new Refusal(`uses the plugin ${JSON.stringify(kind)}, and plugins are not run`, kind)
  }

  #refuseCharts(charts: readonly JsonValue[]): never {
    this.#result.needsHelm = true
    for (const chart of charts) {
      const name = stringAt(chart, 'name') || stringAt(chart, 'chartName')
      const message = 'inflates a Helm chart, which kustomize may download'
      this.#result.refusals.push(new Refusal(message, `chart ${name}`))
    }
    const values = charts
      .filter(isJsonObject)
      .flatMap((chart) =>
        ['valuesFile', 'additionalValuesFiles', 'values'].flatMap(
          (name) => getField(chart, name) ?? [],
        ),
      )
    for (const each of values)
      if (typeof each === 'string') this.#attempt(() => this.#checkReference(each, 'input'))
    throw new Refusal('needs --enable-helm')
  }
}

/** Finds a key in any case, as kustomize does. */
export function findKey(object: JsonObject, name: string): string {
  return Object.keys(object).find((key) => key.toLowerCase() === name.toLowerCase()) ?? name
}

function getField(object: JsonObject, name: string): JsonValue | undefined {
  return fieldAt(object, findKey(object, name))
}

function isListShape(shape: Shape): shape is readonly [Shape] {
  return Array.isArray(shape)
}

function isPatch(reference: Reference): boolean {
  return reference === 'patch' || reference === 'patch or text'
}

function asText(name: string, value: JsonValue): string {
  if (typeof value === 'string') return value
  throw new Refusal(`needs a string in ${name}`)
}
