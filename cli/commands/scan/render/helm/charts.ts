import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import { formatApiVersion } from '#shared/tools/apiserver/api-version.ts'
import { loadCatalog, TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import type { ScanJob } from '../../job.ts'
import { toRenderSource } from '../../sources/charts.ts'
import type { SourceGatherer } from '../../sources/gather.ts'
import type { RenderedSources } from '../kustomize/render.ts'
import type { ToolRunner } from '../tools.ts'
import { formatCommand, planReleases } from './releases.ts'
import { type RootChart, toRootChart } from './roots.ts'

/** Adds what the charts render, or an unknown result for each. Throws `CONFIG_INVALID`. */
export async function renderCharts(
  { io, flags, settings }: ScanJob,
  gatherer: SourceGatherer,
  others: RenderedSources,
  { tools, minor = TYPES_MINOR }: { tools: ToolRunner | undefined; minor: number | undefined },
): Promise<RenderedSources & { notices?: ScanNotice[] }> {
  const { charts, omissions } = gatherer
  const roots = charts.list().flatMap((chart) => {
    const root = toRootChart(chart)
    if (!root) omissions.pass('library charts and charts without templates', chart.folder.name)
    return root ?? []
  })
  if (!tools) return { ...others, unrendered: [...others.unrendered, ...roots.map(toUnrendered)] }
  const releases = await io.killable(() => planReleases(io, roots, flags))
  const { renderChart } = await import('./render.ts')
  const apiVersions = await listBuiltInKinds(minor)
  const files = [...others.files]
  const unrendered = [...others.unrendered]
  const notices: ScanNotice[] = []
  const rendered = new Set<string>()
  let bytesLeft = MAX_SCAN_BYTES
  const results = releases.map(async (release) => {
    const result = await renderChart(release, {
      tools,
      namespace: settings.namespace ?? 'default',
      minor,
      apiVersions,
      isExcluded: (file) => gatherer.exclude(file),
      onFolder: (real) => gatherer.watchFolder(real),
    })
    if (!('file' in result)) return result
    bytesLeft -= result.file.text.length
    if (bytesLeft < 0) {
      const message = `the chart is not rendered: one scan renders at most ${MAX_SCAN_BYTES / MIB} MiB`
      return { from: toRenderSource(release.chart), message }
    }
    rendered.add(release.chart.folder.real)
    return result
  })
  for (const result of await Promise.all(results)) {
    if ('file' in result) {
      files.push(result.file)
      notices.push(...result.notices)
    } else unrendered.push(result)
  }
  // The output holds the CRDs that Helm would install.
  const kept = files.filter(({ real }) => !rendered.has(charts.getChartOfCrd(real)))
  return { files: kept, unrendered, notices }
}

async function listBuiltInKinds(minor: number): Promise<string[]> {
  const catalog = await loadCatalog({ minor, definitions: [] })
  return catalog.knownKinds
    .filter(({ gvk }) => catalog.resourceOf(formatApiVersion(gvk), gvk.kind))
    .map(({ gvk }) => `${formatApiVersion(gvk)}/${gvk.kind}`)
}

function toUnrendered(chart: RootChart) {
  const message = `the chart is not rendered, so what it applies is unknown: scan with --render, or run "${formatCommand({ chart, name: chart.release, values: [] })}"`
  return { from: toRenderSource(chart), message }
}
