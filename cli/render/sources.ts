import { FLUX_GROUP } from '#cli/common/gitops/kustomizations.ts'
import type { DiskWatch } from '#cli/common/watch.ts'
import type { SourceFile, SourceGatherer } from '#cli/sources/gather.ts'
import type { RenderJob } from './job.ts'
import type { RenderedSources } from './output.ts'

/** Turns the files that were found into what would be applied. Plain files load no further code. */
export async function renderSources(
  job: RenderJob,
  gatherer: SourceGatherer,
  { files, policies }: Record<'files' | 'policies', SourceFile[]>,
  { watch, minor }: { watch: DiskWatch | undefined; minor: number | undefined },
): Promise<RenderedSources> {
  const above = gatherer.findKustomizationsAbove()
  const flux = files.filter(({ real, text }) => real && text.includes(FLUX_GROUP))
  const found = [gatherer.kustomizations, above, flux, gatherer.charts.list()]
  if (!job.flags.render && found.every(({ length }) => length === 0))
    return { files, unrendered: [] }
  const { renderRepository } = await import('./repository.ts')
  return renderRepository(job, gatherer, { files, policies, above, flux, watch, minor })
}
