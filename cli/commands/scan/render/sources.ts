import type { DiskWatch } from '#cli/common/watch.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import type { ScanJob } from '../job.ts'
import type { SourceFile, SourceGatherer } from '../sources/gather.ts'
import { FLUX_GROUP } from '../sources/kustomizations.ts'
import type { RenderedSources } from './kustomize/render.ts'
import type { ToolRunner } from './tools.ts'

/** Turns the files that were found into what would be applied. Plain files load no further code. */
export async function renderSources(
  job: ScanJob,
  gatherer: SourceGatherer,
  files: SourceFile[],
  { watch, minor }: { watch: DiskWatch | undefined; minor: number | undefined },
): Promise<RenderedSources & { notices?: ScanNotice[] }> {
  const { io, flags } = job
  const { repositories, charts } = gatherer
  const tools = flags.render
    ? new (await import('./tools.ts')).ToolRunner({ env: io.env, signal: io.signal, repositories })
    : undefined
  const built = await buildKustomizations(job, gatherer, files, { tools, watch })
  if (charts.list().length === 0 && !flags.values && !flags.release) return built
  const { renderCharts } = await import('./helm/charts.ts')
  return renderCharts(job, gatherer, built, { tools, minor })
}

async function buildKustomizations(
  { flags }: ScanJob,
  gatherer: SourceGatherer,
  files: SourceFile[],
  { tools, watch }: { tools: ToolRunner | undefined; watch: DiskWatch | undefined },
): Promise<RenderedSources> {
  const { kustomizations, repositories, omissions } = gatherer
  const above = gatherer.findKustomizationsAbove()
  const flux = files.filter(({ real, text }) => real && text.includes(FLUX_GROUP))
  if (kustomizations.length + above.length + flux.length === 0) return { files, unrendered: [] }
  const { renderKustomizations } = await import('./kustomize/render.ts')
  const { createHiddenFilter } = await import('./kustomize/flux.ts')
  const hidden = await gatherer.gatherHidden(createHiddenFilter(flux, repositories))
  return renderKustomizations(
    { files: [...files, ...hidden], kustomizations, above, repositories },
    {
      tools,
      omissions,
      isFixing: flags.fix === true,
      isSeen: (real) => gatherer.isSeen(real),
      onPath: (absolute) => watch?.file(absolute),
    },
  )
}
