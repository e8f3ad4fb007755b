import { readFileSync } from 'node:fs'
import { FLUX_GROUP } from '#cli/common/gitops/kustomizations.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { isWithin } from '#cli/files/paths.ts'
import type { SourceFile } from '#cli/sources/gather.ts'
import type { PassedOver } from '#cli/sources/omissions.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import type {
  Applier,
  Rendering,
  ScanFile,
  ScanManifest,
  SkippedRelease,
} from '#shared/tools/scan/input.ts'
import type { RenderSource } from '#shared/tools/scan/report.ts'
import { type FormatPipedScan, quotePath } from '../command.ts'
import { joinOutputs, type RenderedSources } from '../output.ts'
import type { Checkout } from '../releases/checkout.ts'
import type { ToolResult, ToolRunner } from '../tools.ts'
import { type ArgoPath, listArgoPaths } from './argo.ts'
import { build, findKustomize, NO_KUSTOMIZE } from './build.ts'
import { type Builds, createClassifier, listUnusedComponents } from './classify.ts'
import type { FluxKustomization } from './flux.ts'
import { createUnbuiltLookup, findFluxPaths, listGitRepositories } from './flux-paths.ts'
import { withSources } from './names.ts'
import { MAX_FLUX_ROUNDS, settleRoots } from './settle.ts'
import type { VariableSources } from './substitute-from.ts'
import { Tracer } from './trace.ts'
import {
  type FoundRoots,
  type FoundSources,
  isRefused,
  KustomizationTree,
  listFiles,
  type Root,
} from './tree.ts'
import { UnbuiltSources } from './unbuilt.ts'
import { type Substituted, substituteVariables } from './variables.ts'

const TOO_LARGE = { failure: `one scan renders at most ${MAX_SCAN_BYTES / MIB} MiB` }

const FLUX: Applier = { kind: 'Kustomization' }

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
  sources: VariableSources
  /** The command that scans what a user builds by hand. */
  formatPipedScan: FormatPipedScan
  /** False for a file that the paths of the command line do not lead to. */
  isSeen(real: string): boolean
  onPath(absolute: string): void
}

/** Replaces the files that kustomizations use by what these build, or by an unknown result. */
export class KustomizationRenderer {
  readonly #files: readonly SourceFile[]
  readonly #settings: Settings
  readonly #tree: KustomizationTree
  readonly #unbuilt: UnbuiltSources
  readonly #argo: readonly ArgoPath[]
  readonly #texts = new Map<string, ScanFile>()
  readonly #builds = new Map<string, Promise<ToolResult>>()
  readonly #outputs = new Map<string, Substituted>()
  readonly #tracer = new Tracer((real) => this.#read(real))
  #bytesLeft = MAX_SCAN_BYTES

  constructor(found: FoundSources, settings: Settings) {
    this.#files = found.files
    this.#settings = settings
    this.#tree = new KustomizationTree(found, settings.onPath)
    this.#unbuilt = new UnbuiltSources(this.#tree, (real) => this.#read(real))
    this.#argo = settings.tools ? [] : found.files.flatMap(listArgoPaths)
    for (const file of found.files) if (file.real) this.#texts.set(file.real, file)
  }

  async render(): Promise<BuiltKustomizations> {
    const { isFixing, isSeen, tools } = this.#settings
    const { roots, plain, applied, byFlux, paths } = await this.#settleRoots()
    const changed = new Set(roots.filter(isChanging).flatMap(({ parts }) => listFiles(parts)))
    const isLeftPlain = (root: Root) =>
      !isChanging(root) &&
      !isRefused(root) &&
      listFiles(root.parts).every(isSeen) &&
      (!tools || (isFixing && !listFiles(root.parts).some((real) => changed.has(real))))
    const outputs = await Promise.all(
      withSources(await this.#listDistinct(roots)).map(async ({ root, from, withoutCluster }) => ({
        root,
        ...(isLeftPlain(root)
          ? { files: [], unrendered: [] }
          : await this.#render(root, from, withoutCluster, byFlux.has(root) ? FLUX : undefined)),
      })),
    )
    const built = outputs.filter(({ files }) => files.length > 0).map(({ root }) => root)
    const unbuilt = outputs.filter(({ files }) => files.length === 0).map(({ root }) => root)
    const inFluxRoots = new Set(
      unbuilt.filter((root) => byFlux.has(root)).flatMap(({ parts }) => listFiles(parts)),
    )
    const written = this.#listPlainFiles({ built, unbuilt, plain }).map((file) => {
      const { real = '' } = file
      return byFlux.has(real) || inFluxRoots.has(real) ? { ...file, applier: FLUX } : file
    })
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

  async #render(
    root: Root,
    from: RenderSource,
    withoutCluster?: string,
    applier?: Applier,
  ): Promise<RenderedSources> {
    const result = await this.#build(root)
    if ('failure' in result) {
      const pipedScan = this.#settings.formatPipedScan(listFiles(root.parts))
      const message = explain(root, result.failure, pipedScan)
      const listSources = () => this.#unbuilt.listSources(root)
      return { files: [], unrendered: [{ from, message, listSources }] }
    }
    const { secrets } = result
    const traced = this.#tracer.toRendering(root, from)
    const rendered: Rendering = {
      ...traced,
      secrets: [...secrets.keys()],
      trace: (manifest) => ({
        ...traced.trace(manifest),
        secrets,
        withoutCluster,
      }),
    }
    return { files: [{ name: from.name, text: result.output, rendered, applier }], unrendered: [] }
  }

  async #settleRoots(): Promise<FoundRoots> {
    const { tools, sources, given, omissions } = this.#settings
    const patches = new Set(listFiles(this.#tree.listParts(this.#tree.scanned), 'patch'))
    const build = async (root: Root) => {
      const result = await this.#build(root)
      return 'output' in result ? result.output : undefined
    }
    const files = this.#files.filter(({ real = '' }) => !patches.has(real))
    const hasFlux = files.some(({ text }) => text.includes(FLUX_GROUP))
    const written = hasFlux ? listGitRepositories([...files, ...given]) : []
    const found = await settleRoots({
      files,
      sources,
      findRoots: (flux, built) => this.#findRoots(flux, [listGitRepositories(built), written]),
      build: tools && build,
    })
    if (!found.isSettled)
      omissions.addError(
        `the Flux Kustomizations still change each other after ${MAX_FLUX_ROUNDS} builds; scan their paths one by one`,
      )
    return found
  }

  /**
   * Drops roots that render the same output as another root of the same build. That happens if
   * clusters differ only in variables that the folder does not use.
   */
  async #listDistinct(roots: readonly Root[]): Promise<Root[]> {
    const results = await Promise.all(
      roots.map((root) => root.flux?.variables && this.#build(root)),
    )
    const outputs = results.map((each) => (each && 'output' in each ? each.output : ''))
    return roots.filter(
      ({ buildKey }, at) =>
        roots.findIndex(
          (it, index) => it.buildKey === buildKey && outputs[index] === outputs[at],
        ) === at,
    )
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

  async #build(root: Root): Promise<Substituted | { failure: string }> {
    const result = await this.#builds.getOrInsertComputed(root.buildKey, () =>
      this.#buildOnce(root),
    )
    if ('failure' in result) return result
    const known = this.#outputs.get(root.key)
    if (known) return known
    const substituted = substituteVariables(result.output, root.flux)
    this.#bytesLeft -= Math.max(substituted.output.length - result.output.length, 0)
    if (this.#bytesLeft < 0 && substituted.output.length > result.output.length) return TOO_LARGE
    this.#outputs.set(root.key, substituted)
    return substituted
  }

  async #buildOnce(root: Root): Promise<ToolResult> {
    const { tools } = this.#settings
    const refused = root.parts.find(({ refusals }) => refusals.length > 0)
    if (refused)
      return { failure: `${this.#tree.nameOf(refused.file)} ${refused.refusals[0]?.message}` }
    if (!tools) return { failure: 'the scan runs without --render' }
    const kustomize = findKustomize(tools)
    if (!kustomize) return { failure: NO_KUSTOMIZE }
    const result = await build(root, tools, kustomize)
    if ('output' in result) this.#bytesLeft -= result.output.length
    return this.#bytesLeft >= 0 ? result : TOO_LARGE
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
    return this.#texts.getOrInsertComputed(real, () => ({
      name: this.#tree.nameOf(real),
      text: readIfThere(real),
    }))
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
