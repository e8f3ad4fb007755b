import { readFileSync } from 'node:fs'
import { decodeText } from '#cli/files/encoding.ts'
import { isWithin } from '#cli/files/paths.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { ScanFile, ScanManifest, SkippedRelease } from '#shared/tools/scan/input.ts'
import type { RenderSource } from '#shared/tools/scan/report.ts'
import type { SourceFile } from '../../sources/gather.ts'
import { FLUX_GROUP } from '../../sources/kustomizations.ts'
import type { PassedOver } from '../../sources/omissions.ts'
import { quotePath } from '../command.ts'
import { joinOutputs, type RenderedSources } from '../output.ts'
import type { Checkout } from '../releases/checkout.ts'
import type { ToolResult, ToolRunner } from '../tools.ts'
import { type ArgoPath, listArgoPaths } from './argo.ts'
import { build, findKustomize, NO_KUSTOMIZE } from './build.ts'
import { type Builds, createClassifier, listUnusedComponents } from './classify.ts'
import { type FluxKustomization, listFluxKustomizations } from './flux.ts'
import { createUnbuiltLookup, findFluxPaths, listGitRepositories } from './flux-paths.ts'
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

export interface BuiltKustomizations extends RenderedSources {
  /** Leaves out the kustomizations and files that only these releases apply, by real path. */
  without(installed: ReadonlySet<string>): RenderedSources
  /** Lists what the scan does not see of a Flux Kustomization. */
  listUnbuilt(manifest: ScanManifest): SkippedRelease[]
}

interface Settings {
  /** Absent without `--render`. */
  tools: ToolRunner | undefined
  /** Under `--fix`, files that nothing changes are not rendered, so that they can be edited. */
  isFixing: boolean
  omissions: PassedOver
  checkout: Checkout
  /** The files of `--policies`, which may have the sources of Flux. */
  given: readonly ScanFile[]
  /** The command that scans what a user builds by hand. */
  pipedScan: string
  /** False for a file that the paths of the command line do not lead to. */
  isSeen(real: string): boolean
  onPath(absolute: string): void
}

/** Replaces the files that kustomizations use by what these build, or by an unknown result. */
export class KustomizationRenderer {
  readonly #files: readonly SourceFile[]
  readonly #settings: Settings
  readonly #tree: KustomizationTree
  readonly #argo: readonly ArgoPath[]
  readonly #texts = new Map<string, ScanFile>()
  readonly #builds = new Map<string, Promise<ToolResult>>()
  readonly #tracer = new Tracer((real) => this.#read(real))
  #bytesLeft = MAX_SCAN_BYTES

  constructor(found: FoundSources, settings: Settings) {
    this.#files = found.files
    this.#settings = settings
    this.#tree = new KustomizationTree(found, settings.onPath)
    this.#argo = settings.tools ? [] : found.files.flatMap(listArgoPaths)
    for (const file of found.files) if (file.real) this.#texts.set(file.real, file)
  }

  async render(): Promise<BuiltKustomizations> {
    const { isFixing, isSeen, tools } = this.#settings
    const { roots, plain, applied, paths } = await this.#settleRoots()
    const changed = new Set(roots.filter(isChanging).flatMap(({ parts }) => listFiles(parts)))
    const isLeftPlain = (root: Root) =>
      !isChanging(root) &&
      !isRefused(root) &&
      listFiles(root.parts).every(isSeen) &&
      (!tools || (isFixing && !listFiles(root.parts).some((real) => changed.has(real))))
    const outputs = await Promise.all(
      withSources(roots).map(async ({ root, from }) => ({
        root,
        ...(isLeftPlain(root) ? { files: [], unrendered: [] } : await this.#render(root, from)),
      })),
    )
    const built = outputs.filter(({ files }) => files.length > 0).map(({ root }) => root)
    const unbuilt = outputs.filter(({ files }) => files.length === 0).map(({ root }) => root)
    const written = this.#listPlainFiles({ built, unbuilt, plain })
    const ofFlux = new Set([...plain, ...[...applied].flatMap(({ parts }) => listFiles(parts))])
    const without = (installed: ReadonlySet<string>) => {
      const files = written.filter(({ real = '' }) => ofFlux.has(real) || !installed.has(real))
      const kept = outputs.filter(({ root }) => applied.has(root) || !installed.has(root.top.file))
      return joinOutputs([{ files, unrendered: [] }, ...kept])
    }
    return { ...without(new Set()), without, listUnbuilt: createUnbuiltLookup(paths) }
  }

  /** Builds a folder for an Application. `used` has the real paths of the files that went into it. */
  async renderApplication(
    folder: string,
    overrides: JsonObject,
  ): Promise<RenderedSources & { used: string[] }> {
    const { isFixing, omissions } = this.#settings
    const root = this.#tree.toArgoRoot(folder, overrides)
    const used = listFiles(root.parts)
    if (isFixing && !isChanging(root) && !isRefused(root))
      return { files: used.map((real) => this.#read(real)), unrendered: [], used }
    const output = await this.#render(root, root.from)
    for (const real of [...used, ...root.parts.map(({ file }) => file)])
      omissions.forget('parts of a Component that nothing includes', this.#tree.nameOf(real))
    return { ...output, used: output.files.length > 0 ? used : [] }
  }

  async #render(root: Root, from: RenderSource): Promise<RenderedSources> {
    const result = await this.#build(root)
    if ('failure' in result) {
      const message = explain(root, result.failure, this.#settings.pipedScan)
      return { files: [], unrendered: [{ from, message }] }
    }
    const rendered = this.#tracer.toRendering(root, from)
    return { files: [{ name: from.name, text: result.output, rendered }], unrendered: [] }
  }

  /** One Flux Kustomization can patch another, so those that count are the rendered ones. */
  async #settleRoots(): Promise<FoundRoots> {
    const patches = new Set(listFiles(this.#tree.listParts(this.#tree.scanned), 'patch'))
    const written = new Map<string, FluxKustomization[]>()
    for (const file of this.#files)
      if (file.real && !patches.has(file.real) && file.text.includes(FLUX_GROUP))
        written.set(file.real, listFluxKustomizations(file))
    const whole = this.#files.filter(({ real = '' }) => !patches.has(real))
    const sources = written.size > 0 ? listGitRepositories([...whole, ...this.#settings.given]) : []
    let found = this.#findRoots([...written.values()].flat(), [sources])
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
          return [{ name: root.from.name, text: result.output }]
        }),
      )
      const flux = [...left.values(), ...rendered.flat().map(listFluxKustomizations)].flat()
      const next = this.#findRoots(flux, [listGitRepositories(rendered.flat()), sources])
      if (toKeys(next) === toKeys(found)) return next
      found = next
    }
    this.#settings.omissions.addError(
      `the Flux Kustomizations still change each other after ${MAX_FLUX_ROUNDS} builds; scan their paths one by one`,
    )
    return found
  }

  #findRoots(flux: readonly FluxKustomization[], sources: readonly JsonObject[][]): FoundRoots {
    const { checkout, isSeen } = this.#settings
    const isScanned = (folder: string) => this.#tree.isWhole(folder, isSeen)
    const paths = findFluxPaths(flux, sources, { checkout, isScanned })
    const found = this.#tree.findRoots(paths, this.#argo)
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

function explain(root: Root, why: string, pipedScan: string): string {
  const when = isRefused(root) ? 'If you trust it' : 'To build it yourself'
  return `the kustomization is not built because ${why}. What it applies is unknown. ${when}, run "${formatBuild(root)} | ${pipedScan}"`
}

function formatBuild({ from, parts, flux }: Root): string {
  const folder = quotePath(from.name)
  if (flux) {
    const namespace = flux.namespace && ` -n ${quotePath(flux.namespace)}`
    // Without the file, Flux asks the cluster for the Kustomization.
    const file = flux.file ? ` --kustomization-file ${quotePath(flux.file)} --dry-run` : ''
    return `flux build kustomization ${quotePath(flux.name)} --path ${folder}${namespace}${file}`
  }
  const helm = parts.some(({ needsHelm }) => needsHelm) ? ' --enable-helm' : ''
  const climbs = parts.some((part) => part.files.some(({ real }) => !isWithin(real, part.folder)))
  return `kustomize build${helm}${climbs ? ' --load-restrictor LoadRestrictionsNone' : ''} ${folder}`
}
