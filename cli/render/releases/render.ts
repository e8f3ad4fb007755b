import { FLUX_GROUP } from '#cli/common/gitops/kustomizations.ts'
import type { ScanFile, ScanManifest, SkippedRelease } from '#shared/tools/scan/input.ts'
import { findSubstitution } from '#shared/tools/scan/read/flux.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import { getReleaseKey, isRelease, RELEASE_KINDS } from '#shared/tools/scan/releases.ts'
import type { ScannedCharts } from '../helm/charts.ts'
import type { BuiltKustomizations } from '../kustomize/render.ts'
import { joinOutputs, type RenderedSources } from '../output.ts'
import type { ToolRunner } from '../tools.ts'
import { readHelmController } from './helm-controller.ts'
import { createBareTest, createNamespace } from './namespaces.ts'
import { listApis, ObjectIndex } from './objects.ts'
import { nameSource, type Plan, planReleases } from './plan.ts'
import { type RenderedSource, SourceRenderer, type SourceSettings } from './source.ts'
import { GoTemplates } from './templates.ts'

/** How deeply releases may install releases. Real repositories have three or four levels. */
const MAX_ROUNDS = 16

interface Settings extends SourceSettings {
  policies: readonly ScanFile[]
  charts: ScannedCharts
  tools: ToolRunner
}

/** All that is applied, given the releases that are known so far. */
interface Round {
  /** The files, kustomizations and charts that no release stands for. */
  others: RenderedSources
  sources: { plan: Plan; rendered: RenderedSource }[]
}

/**
 * Renders what Flux and Argo CD install, and the kustomizations and charts that they do not. A
 * release can install further releases, their values or CRDs, so this repeats until nothing changes.
 */
export async function renderReleases(settings: Settings): Promise<RenderedSources> {
  const { flags, gatherer, policies, charts, helm, checkout } = settings
  const built = await settings.kustomizations.render()
  const renderer = new SourceRenderer(settings)
  const reader = new FileReader(settings)
  const context = {
    checkout,
    templates: new GoTemplates(settings.tools),
    namespace: flags.namespace ?? 'default',
    isComplete: flags.complete === true,
    ...readHelmController([...built.files, ...policies]),
    hasFlux: findSubstitution(built.files) !== undefined,
  }
  let files: readonly ScanFile[] = built.files
  for (let count = 1; ; count++) {
    const objects = new ObjectIndex([...files, ...policies])
    const plans = await planReleases(reader.listReleases(files), { ...context, objects })
    if (plans.length + gatherer.charts.list().length > 0) reader.addApis([...files, ...policies])
    const sources = await Promise.all(
      plans.map(async (plan) => ({ plan, rendered: await renderer.render(plan) })),
    )
    const installed = new Set(sources.flatMap(({ rendered }) => rendered.installed))
    const others = joinOutputs([built.without(installed), await charts.render(helm, installed)])
    const before = new Set(files)
    files = [...others.files, ...sources.flatMap(({ rendered }) => rendered.files)]
    const isSettled = files.length === before.size && files.every((file) => before.has(file))
    if (!isSettled && count < MAX_ROUNDS) continue
    if (!isSettled)
      gatherer.omissions.addError(
        `the releases still install other releases after ${MAX_ROUNDS} rounds; leave some out with --exclude`,
      )
    const releases = listSkipped(reader.list(files), sources, built)
    return { ...join({ others, sources }, objects, settings), releases }
  }
}

/** Reads each file only once, however many rounds it lasts. */
class FileReader {
  readonly #settings: Settings
  readonly #manifests = new WeakMap<ScanFile, ScanManifest[]>()
  readonly #withApis = new WeakSet<ScanFile>()

  constructor(settings: Settings) {
    this.#settings = settings
  }

  /** The releases and Flux Kustomizations. */
  list(files: readonly ScanFile[]): ScanManifest[] {
    const groups = [FLUX_GROUP, ...RELEASE_KINDS.values()]
    return files.flatMap((file) => {
      const found =
        this.#manifests.get(file) ??
        (groups.some((group) => file.text.includes(group))
          ? listManifests([file], ['Kustomization', ...RELEASE_KINDS.keys()])
          : [])
      this.#manifests.set(file, found)
      return found
    })
  }

  listReleases(files: readonly ScanFile[]): ScanManifest[] {
    return this.list(files).filter(({ object }) => isRelease(object))
  }

  /** Without `--complete`, a custom resource shows that the cluster serves its kind. */
  addApis(files: readonly ScanFile[]): void {
    const { helm, flags } = this.#settings
    for (const file of files.filter((each) => !this.#withApis.has(each))) {
      this.#withApis.add(file)
      // A chart may have fallen back on an old version, which must not then count as served.
      const countsUse = !flags.complete && file.rendered?.from.type !== 'chart'
      for (const api of listApis(file, countsUse)) helm.apiVersions.add(...api)
    }
  }
}

function join(
  { others, sources }: Round,
  objects: ObjectIndex,
  { gatherer: { charts }, helm, flags, checkout }: Settings,
): RenderedSources {
  // The output of a chart holds the CRDs that Helm would install.
  const files = others.files.filter(({ real }) => !helm.rendered.has(charts.getChartOfCrd(real)))
  const notices = checkout.listNotices()
  const needsBare = createBareTest(
    sources.map(({ plan }) => plan),
    flags.complete === true,
  )
  const installed = sources.map(({ plan, rendered }) => {
    const namespace = createNamespace(plan, rendered.files, objects, needsBare)
    return { ...rendered, files: [...namespace, ...rendered.files] }
  })
  return joinOutputs([{ ...others, files }, ...installed, { files: [], unrendered: [], notices }])
}

/** Makes `ScanInput.releases`. */
function listSkipped(
  manifests: readonly ScanManifest[],
  sources: Round['sources'],
  built: BuiltKustomizations,
): Map<string, SkippedRelease[]> {
  const skipped = new Map(manifests.map((each) => [getReleaseKey(each), built.listUnbuilt(each)]))
  for (const { plan, rendered } of sources) {
    if (rendered.skipped === undefined) continue
    const message = plan.variables.unmaskText(rendered.skipped.message)
    const source = nameSource(plan)
    for (const each of plan.manifests)
      skipped.get(getReleaseKey(each))?.push({ source, ...rendered.skipped, message })
  }
  return skipped
}
