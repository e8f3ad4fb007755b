import { findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import type { SourceFile, SourceGatherer } from '#cli/sources/gather.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { SkippedRelease } from '#shared/tools/scan/input.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import { toRenderedFile } from '../helm/output.ts'
import { type Release, toText } from '../helm/release.ts'
import type { ChartRenderer, RenderedChart } from '../helm/render.ts'
import { toRootChart } from '../helm/roots.ts'
import type { RenderFlags } from '../job.ts'
import { Refusal } from '../kustomize/files.ts'
import type { KustomizationRenderer } from '../kustomize/render.ts'
import type { RenderedSources } from '../output.ts'
import type { Checkout } from './checkout.ts'
import { readDirectory } from './directory.ts'
import type { Install, LocalFolder, MissingValues } from './install.ts'
import type { Plan } from './plan.ts'
import { listSubstitutedSecrets, toReleaseFile } from './trace.ts'
import { findEffectsOfFile, findEffectsOfVariables } from './unknown-values.ts'

export interface SourceSettings {
  flags: RenderFlags
  gatherer: SourceGatherer
  /** By real path. */
  scanned: ReadonlyMap<string | undefined, SourceFile>
  checkout: Checkout
  kustomizations: KustomizationRenderer
  helm: ChartRenderer
}

export interface RenderedSource extends RenderedSources {
  /**
   * The real paths of the chart's folder or the files that this covers, so they are not scanned
   * again.
   */
  installed: string[]
  skipped?: SkippedRelease
}

const NOTHING: RenderedSource = { files: [], unrendered: [], installed: [] }

/** The fields of a HelmRelease that decide when it is installed, but not what. */
const TIMING_FIELDS = ['interval', 'timeout', 'suspend', 'dependsOn']

const FIRST_INSTALL: ScanNotice = {
  type: 'assumed',
  message:
    'the charts of releases are rendered as first installs, into an empty cluster with the custom resources of this scan',
}

/** Renders the sources of releases. Planning repeats, so each result is kept. */
export class SourceRenderer {
  readonly #settings: SourceSettings
  readonly #done = new Map<string, { chart?: RenderedChart; result: RenderedSource }>()

  constructor(settings: SourceSettings) {
    this.#settings = settings
  }

  /**
   * Renders the release. If one of its values is unknown, it is reported as not fully scanned,
   * because any value can change what a template prints.
   */
  async render(plan: Plan): Promise<RenderedSource> {
    const result = await this.#render(plan)
    const reason = result.skipped || result.unrendered.length > 0 ? undefined : findUnknown(plan)
    if (reason === undefined) return result
    const message = `the release may install more than was judged: ${reason}`
    return { ...result, unrendered: [{ from: plan.from, message }] }
  }

  async #render(plan: Plan): Promise<RenderedSource> {
    const { planned, key } = plan
    if ('skipped' in planned) return { ...NOTHING, ...planned }
    if ('failure' in planned) return fail(plan, planned.failure)
    const { source } = planned
    if ('helm' in source) return this.#renderChart(plan, planned, source.helm, source.missingValues)
    const result =
      this.#done.get(key)?.result ??
      ('kustomize' in source
        ? await this.#build(plan, planned, source)
        : this.#read(plan, planned, source))
    this.#done.set(key, { result })
    return result
  }

  #read(plan: Plan, install: Install, source: LocalFolder & { directory: JsonObject }) {
    try {
      const { files, skipped } = readDirectory(source, this.#settings)
      return {
        files: files.map((file) => toReleaseFile(file, install, plan)),
        unrendered: [],
        installed: files.flatMap(({ real }) => real ?? []),
        ...(skipped && { skipped }),
      }
    } catch (thrown) {
      if (thrown instanceof Refusal) return fail(plan, `it ${thrown.message}`)
      throw thrown
    }
  }

  async #build(plan: Plan, install: Install, source: LocalFolder & { kustomize: JsonObject }) {
    const { kustomizations, flags } = this.#settings
    const { real } = source.folder
    const built = await kustomizations.renderApplication(real, source.kustomize)
    const former = flags.baseline ? await kustomizations.renderApplication(real, {}) : undefined
    return {
      files: built.files.map((file) =>
        toReleaseFile(file, install, plan, { former: file.rendered && former?.files }),
      ),
      unrendered: built.unrendered.map((each) => ({ ...each, from: plan.from })),
      installed: [...findKustomizationFiles(real), ...built.used],
    }
  }

  async #renderChart(
    plan: Plan,
    install: Install,
    given: Release,
    missing: MissingValues | undefined,
  ): Promise<RenderedSource> {
    const { key, variables } = plan
    for (const value of listSubstitutedSecrets(plan).keys()) variables.addSecret(value)
    const unknownChart = variables.findReason(JSON.stringify(given.chart))
    if (unknownChart) return skip(`the chart is remote, and ${unknownChart}`)
    const unknown =
      missing?.reason ?? variables.findReason(JSON.stringify([given.values, given.parameters]))
    // A schema would refuse a stand-in, or miss a value that the cluster has.
    const release = unknown ? { ...given, skips: { ...given.skips, schema: true } } : given
    const installed = 'folder' in release.chart ? [release.chart.folder.real] : []
    const chart = await this.#settings.helm.render(release)
    if ('failure' in chart) {
      if (chart.cause === 'unlisted-host') return skip(chart.failure)
      const hint = unknown && chart.cause === 'helm' ? `; ${unknown}` : ''
      const said = chart.cause === 'helm' ? variables.hideSecrets(chart.failure) : chart.failure
      return { ...fail(plan, said + hint), installed }
    }
    const known = this.#done.get(key)
    if (known?.chart === chart) return known.result
    const result = { ...(await this.#trace(plan, install, release, chart, missing)), installed }
    this.#done.set(key, { chart, result })
    return result
  }

  async #trace(
    plan: Plan,
    install: Install,
    release: Release,
    chart: RenderedChart,
    missing: MissingValues | undefined,
  ): Promise<RenderedSources> {
    const { helm, flags } = this.#settings
    const { from, variables } = plan
    async function renderAgain(other: Release) {
      const result = await helm.render(other)
      return 'parts' in result ? toRenderedFile(result.parts, from) : undefined
    }
    const file = toRenderedFile(chart.parts, from)
    const effects = await (missing
      ? findEffectsOfFile({ release, file, renderAgain }, missing)
      : findEffectsOfVariables({ release, file, renderAgain }, variables))
    const root = flags.baseline && 'folder' in release.chart && toRootChart(release.chart)
    const namespace = flags.namespace ?? 'default'
    const alone =
      root && (await renderAgain({ chart: root, name: root.release, namespace, values: [] }))
    return {
      files: [toReleaseFile(file, install, plan, { effects, former: alone ? [alone] : undefined })],
      unrendered: [],
      notices: chart.asksCluster ? [FIRST_INSTALL, ...chart.notices] : chart.notices,
    }
  }
}

/** Returns why a value of the release is known only in the cluster, for the first such value. */
function findUnknown({ planned, variables, manifests: [release] }: Plan): string | undefined {
  if (!('source' in planned)) return undefined
  const missing = 'helm' in planned.source ? planned.source.missingValues : undefined
  // The spec is searched too, because the plan drops a variable that replaces a map or a boolean.
  const spec =
    release.object.kind === 'HelmRelease' ? objectAt(variables.mask(release), 'spec') : {}
  const fields = Object.entries(spec).filter(([key]) => !TIMING_FIELDS.includes(key))
  return missing?.reason ?? variables.findReason(toText([planned, fields]))
}

function skip(message: string): RenderedSource {
  return { ...NOTHING, skipped: { reason: 'remote-chart', message } }
}

function fail({ from, variables }: Plan, why: string): RenderedSource {
  const message = `the release is not rendered: ${variables.unmaskText(why)}`
  return { ...NOTHING, unrendered: [{ from, message }] }
}
