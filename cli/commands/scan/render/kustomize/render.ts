import { readFileSync } from 'node:fs'
import { decodeText } from '#cli/files/encoding.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { ScanFile, Unrendered } from '#shared/tools/scan/input.ts'
import type { RenderSource } from '#shared/tools/scan/report.ts'
import type { SourceFile } from '../../sources/gather.ts'
import { FLUX_GROUP } from '../../sources/kustomizations.ts'
import type { PassedOver } from '../../sources/omissions.ts'
import type { ToolResult, ToolRunner } from '../tools.ts'
import { type ArgoPath, listArgoPaths } from './argo.ts'
import { build, findKustomize, NO_KUSTOMIZE } from './build.ts'
import { type Builds, createClassifier, listUnusedComponents } from './classify.ts'
import { type FluxKustomization, listFluxKustomizations } from './flux.ts'
import { Tracer } from './trace.ts'
import {
  type FoundRoots,
  type FoundSources,
  isRefused,
  KustomizationTree,
  listFiles,
  type Root,
} from './tree.ts'

/** How deeply Flux Kustomizations may patch each other. Real repositories need three rounds. */
const MAX_FLUX_ROUNDS = 8

export interface RenderedSources {
  files: SourceFile[]
  unrendered: Unrendered[]
}

interface Settings {
  /** Absent without `--render`. */
  tools: ToolRunner | undefined
  /** Under `--fix`, files that nothing changes are not rendered, so that they can be edited. */
  isFixing: boolean
  omissions: PassedOver
  /** False for a file that the paths of the command line do not lead to. */
  isSeen(real: string): boolean
  onPath(absolute: string): void
}

/** Replaces the files that kustomizations use by what these build, or by an unknown result. */
export function renderKustomizations(
  found: FoundSources,
  settings: Settings,
): Promise<RenderedSources> {
  return new Renderer(found, settings).render()
}

class Renderer {
  readonly #files: readonly SourceFile[]
  readonly #settings: Settings
  readonly #tree: KustomizationTree
  readonly #argo: readonly ArgoPath[]
  readonly #texts = new Map<string, ScanFile>()
  readonly #builds = new Map<string, Promise<ToolResult>>()
  #bytesLeft = MAX_SCAN_BYTES

  constructor(found: FoundSources, settings: Settings) {
    this.#files = found.files
    this.#settings = settings
    this.#tree = new KustomizationTree(found, settings.onPath)
    this.#argo = found.files.flatMap(listArgoPaths)
    for (const file of found.files) if (file.real) this.#texts.set(file.real, file)
  }

  async render(): Promise<RenderedSources> {
    const { omissions, isFixing, isSeen, tools } = this.#settings
    const { roots, plain, elsewhere } = await this.#settleRoots()
    for (const { name } of elsewhere)
      omissions.pass(
        'Flux Kustomizations whose source or path is not among the scanned files',
        name,
      )
    const changed = new Set(roots.filter(isChanging).flatMap(({ parts }) => listFiles(parts)))
    const isLeftPlain = (root: Root) =>
      !isChanging(root) &&
      !isRefused(root) &&
      listFiles(root.parts).every(isSeen) &&
      (!tools || (isFixing && !listFiles(root.parts).some((real) => changed.has(real))))
    const results = await Promise.all(
      withSources(roots).map(async ({ root, from }) => ({
        root,
        from,
        result: isLeftPlain(root) ? undefined : await this.#build(root),
      })),
    )
    const tracer = new Tracer((real) => this.#read(real))
    const rendered: SourceFile[] = []
    const unrendered: Unrendered[] = []
    const [built, unbuilt]: [Root[], Root[]] = [[], []]
    for (const { root, from, result } of results) {
      if (result && 'output' in result) {
        built.push(root)
        const rendering = tracer.toRendering(root, from)
        rendered.push({ name: from.name, text: result.output, rendered: rendering })
        continue
      }
      unbuilt.push(root)
      if (result) unrendered.push({ from, message: explain(root, result.failure) })
    }
    return { files: [...this.#listPlainFiles({ built, unbuilt, plain }), ...rendered], unrendered }
  }

  /** One Flux Kustomization can patch another, so those that count are the rendered ones. */
  async #settleRoots(): Promise<FoundRoots> {
    const patches = new Set(listFiles(this.#tree.listParts(this.#tree.scanned), 'patch'))
    const written = new Map<string, FluxKustomization[]>()
    for (const file of this.#files)
      if (file.real && !patches.has(file.real) && file.text.includes(FLUX_GROUP))
        written.set(file.real, listFluxKustomizations(file))
    let found = this.#findRoots([...written.values()].flat())
    if (!this.#settings.tools || written.size === 0) return found
    const toKeys = ({ roots }: typeof found) => JSON.stringify(roots.map(({ key }) => key).sort())
    for (let round = 0; round < MAX_FLUX_ROUNDS; round++) {
      const left = new Map(written)
      const holders = found.roots.filter(({ parts }) =>
        listFiles(parts, 'resource').some((real) => written.has(real)),
      )
      const rendered = await Promise.all(
        holders.map(async (root) => {
          const result = await this.#build(root)
          if (!('output' in result)) return []
          for (const real of listFiles(root.parts)) left.delete(real)
          return listFluxKustomizations({ name: root.from.name, text: result.output })
        }),
      )
      const next = this.#findRoots([...left.values(), ...rendered].flat())
      if (toKeys(next) === toKeys(found)) return next
      found = next
    }
    this.#settings.omissions.addError(
      `the Flux Kustomizations still change each other after ${MAX_FLUX_ROUNDS} builds; scan their paths one by one`,
    )
    return found
  }

  #findRoots(flux: readonly FluxKustomization[]): FoundRoots {
    const found = this.#tree.findRoots(flux, this.#argo)
    return this.#settings.tools
      ? { ...found, roots: this.#tree.withSoundParts(found.roots) }
      : found
  }

  #build(root: Root): Promise<ToolResult> {
    const result = this.#builds.get(root.key) ?? this.#buildOnce(root)
    this.#builds.set(root.key, result)
    return result
  }

  async #buildOnce(root: Root): Promise<ToolResult> {
    const { tools } = this.#settings
    const refused = root.parts.find(({ refusals }) => refusals.length > 0)
    if (refused) return { failure: `${this.#tree.nameOf(refused.file)} ${refused.refusals[0]}` }
    if (!tools) return { failure: 'the scan runs without --render' }
    const kustomize = findKustomize(tools)
    if (!kustomize) return { failure: NO_KUSTOMIZE }
    const result = await build(root, tools, kustomize)
    if ('output' in result) this.#bytesLeft -= result.output.length
    if (this.#bytesLeft >= 0) return result
    return { failure: `one scan renders at most ${MAX_SCAN_BYTES / MIB} MiB` }
  }

  /** The files that are applied as they are. The others are named in a notice. */
  #listPlainFiles(builds: Builds): SourceFile[] {
    const { omissions } = this.#settings
    for (const { file } of listUnusedComponents(this.#tree, builds))
      omissions.pass('parts of a Component that nothing includes', this.#tree.nameOf(file))
    const classify = createClassifier(this.#tree, builds)
    const plain: SourceFile[] = []
    for (const file of this.#files) {
      const found = classify(file)
      if (found === 'checked as written') plain.push(file)
      else if (found !== 'checked as built') omissions.pass(found, file.name)
    }
    return plain
  }

  /** The text only serves to find lines and comments, so a file that has gone counts as empty. */
  #read(real: string): ScanFile {
    let file = this.#texts.get(real)
    if (file === undefined) {
      file = { name: this.#tree.nameOf(real), text: readIfThere(real) }
      this.#texts.set(real, file)
    }
    return file
  }
}

function readIfThere(file: string): string {
  try {
    return decodeText(readFileSync(file))
  } catch {
    return ''
  }
}

function isChanging({ parts }: Root): boolean {
  return parts.some((part) => part.isChanging)
}

/** Flux can apply one folder in several ways. Each is an apply, and needs a name of its own. */
function withSources(roots: readonly Root[]): { root: Root; from: RenderSource }[] {
  return [...grouped(roots, ({ from }) => from.name).values()].flatMap((alike) => {
    const seen = new Map<string, number>()
    return alike.map((root) => {
      if (alike.length === 1 || !root.flux) return { root, from: root.from }
      const count = (seen.get(root.flux.name) ?? 0) + 1
      seen.set(root.flux.name, count)
      const name = `${root.from.name} (Flux: ${root.flux.name}${count > 1 ? ` ${count}` : ''})`
      return { root, from: { ...root.from, name } }
    })
  })
}

function explain(root: Root, why: string): string {
  const { from, parts, flux } = root
  const folder = /^[\w./][\w./-]*$/.test(from.name)
    ? from.name
    : `'${from.name.replace(/^-/, './-').replaceAll("'", "'\\''")}'`
  const helm = parts.some(({ needsHelm }) => needsHelm) ? ' --enable-helm' : ''
  const command = flux
    ? `flux build kustomization ${flux.name.replaceAll(/[^\w.-]/g, '_')} --path ${folder}`
    : `kustomize build${helm} ${folder}`
  const when = isRefused(root) ? 'If you trust it' : 'To build it yourself'
  return `the kustomization is not built because ${why}. What it applies is unknown. ${when}, run "${command} | countersign scan -"`
}
