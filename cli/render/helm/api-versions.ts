import { formatApiVersion } from '#shared/tools/apiserver/api-version.ts'
import { loadCatalog } from '#shared/tools/apiserver/kinds/load.ts'
import { type ChartFile, mapFiles, toText } from './files.ts'

const TEMPLATE = /^(charts\/[^/]+\/)*templates\//

/** A group and version within a template, as in `"monitoring.coreos.com/v1/ServiceMonitor"`. */
const NAMED_VERSION = /(?<![a-z\d.-])[a-z\d.-]+\/v\d[a-z\d]*/g
const TESTED_VERSION = /\.Has\s+"(([a-z\d.-]+)\/v\d[a-z\d]*)"/g

/** An action of a template, with the strings in it, which may hold braces. */
const ACTION = /\{\{(?:"(?:[^"\\\n]|\\.)*"|`[^`]*`|[^"`{}])*\}\}/g
const STRING = /"(?:[^"\\\n]|\\.)*"|`[^`]*`/.source
/** Fields of the dot, of a variable or of something in parentheses. */
const CHAIN = /(?:\([^()\n]*\))?[$\w.]*/.source
const COMMAND_START = /(?<=(?:[{(=-]|\bif|\bwith)\s{0,99})/.source
/** Only a method takes an argument, and only the list of API versions has one of this name. */
const CALL = String.raw`(?<=\|\s{0,99})${CHAIN}\.Has|${COMMAND_START}${CHAIN}\.Has(?=\s+["\x60$.(])`
/** A string, or else a call of that method, or else the list. */
const USE = new RegExp(
  String.raw`${STRING}|(?<![\w.)$])(?:(${CALL})|(${CHAIN}\.Capabilities\.APIVersions))(?![\w.])`,
  'g',
)
const SERVED = '(include "countersign.apiVersions" 0 | fromJson)'

/** What the cluster serves, as Helm lists it: `apps/v1` and `apps/v1/Deployment`. */
export class ApiVersions {
  readonly #minor: number
  /** The APIs of custom resources, in the order in which they were found. */
  readonly #custom = new Set<string>()
  /** By group and version, the `size` after its last kind was added. */
  readonly #addedAt = new Map<string, number>()
  #builtIn: Promise<Set<string>> | undefined

  constructor(minor: number) {
    this.#minor = minor
  }

  get size(): number {
    return this.#custom.size
  }

  add(apiVersion: string, kind: string): void {
    const api = `${apiVersion}/${kind}`
    if (!/^[a-z\d.-]+\/\w+\/\w+$/.test(api) || this.#custom.has(api)) return
    this.#addedAt.set(apiVersion, this.#custom.add(apiVersion).add(api).size)
  }

  /** True if one of these versions has gained a kind since `size` had this value. */
  hasAdded(versions: ReadonlySet<string>, size: number): boolean {
    return [...versions].some((each) => (this.#addedAt.get(each) ?? 0) > size)
  }

  /** `chosen` stands for the custom resources, if a release has a list of its own. */
  async list(chosen: readonly string[] = []): Promise<string[]> {
    const builtIn = await this.#listBuiltIn()
    const groups = new Set([...builtIn].map(getGroup))
    // A manifest in a removed version does not make the cluster serve that.
    const custom = [...this.#custom].filter((each) => !groups.has(getGroup(each)))
    return [...builtIn, ...(chosen.length > 0 ? chosen : custom)]
  }

  /** Says why the scan may lack objects that `helm template` prints. */
  async describeUnserved(templates: readonly ChartFile[]): Promise<string[]> {
    const builtIn = await this.#listBuiltIn()
    const groups = new Set([...builtIn].map(getGroup)).add('extensions')
    return templates
      .flatMap((file) => [...toText(file).matchAll(TESTED_VERSION)])
      .filter(([, version = '', group = '']) => groups.has(group) && !builtIn.has(version))
      .map(
        ([, version]) =>
          `charts are rendered as if Kubernetes 1.${this.#minor} does not serve ${version}, although "helm template" offers it`,
      )
  }

  #listBuiltIn(): Promise<Set<string>> {
    this.#builtIn ??= loadCatalog({ minor: this.#minor, definitions: [] }).then((catalog) => {
      const served = catalog.knownKinds.flatMap(({ gvk }) => {
        const version = formatApiVersion(gvk)
        return catalog.resourceOf(version, gvk.kind) ? [version, `${version}/${gvk.kind}`] : []
      })
      return new Set(served)
    })
    return this.#builtIn
  }
}

function getGroup(api: string): string {
  return api.replace(/\/.*/, '')
}

/** The versions that a chart may ask for, also through a named template. */
export function listAskedVersions(templates: readonly ChartFile[]): string[] {
  const texts = templates.map(toText)
  if (!texts.some((text) => text.includes('.APIVersions'))) return []
  return texts.flatMap(
    (text) => text.replaceAll(/^apiVersion: [^{\n]*/gm, '').match(NAMED_VERSION) ?? [],
  )
}

/**
 * `helm template` offers every version that Kubernetes ever had, and no flag takes one away. So in
 * the copy, templates ask a list of ours. Their lines stay where they are.
 */
export function withExactVersions(
  files: readonly ChartFile[],
  versions: readonly string[],
): ChartFile[] {
  let edited: ChartFile | undefined
  const replace = (found: string, method: string | undefined, list: string | undefined) =>
    method ? `hasKey ${SERVED}` : list ? `(keys ${SERVED} | sortAlpha)` : found
  const copies = mapFiles(files, (file) => {
    const text = TEMPLATE.test(file.name) ? toText(file) : ''
    if (!/\.(APIVersions|Has)\b/.test(text)) return file
    const exact = text.replaceAll(ACTION, (action) => action.replaceAll(USE, replace))
    edited = { ...file, bytes: Buffer.from(exact) }
    return edited
  })
  if (edited === undefined) return copies
  const names = versions.filter((each) => /^[\w./-]+$/.test(each)).map((each) => `"${each}":1`)
  const list = `{{ define "countersign.apiVersions" }} { ${names.join()} } {{ end }}`
  return [...copies, { ...edited, name: 'templates/_countersign.tpl', bytes: Buffer.from(list) }]
}
