import { FLUX_GROUP } from '#cli/common/gitops/kustomizations.ts'
import { findOmittedExceptions } from '#cli/common/policy-folder/given.ts'
import type { DiskWatch } from '#cli/common/watch.ts'
import type { DiskPath } from '#cli/files/paths.ts'
import type { SourceFile, SourceGatherer } from '#cli/sources/gather.ts'
import { ASSUMED_MINOR } from '#shared/tools/apiserver/versions.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import { getReleaseKey } from '#shared/tools/scan/releases.ts'
import { createPipedScan, findPatchedExceptions } from './command.ts'
import { ScannedCharts } from './helm/charts.ts'
import { ChartRenderer } from './helm/render.ts'
import type { RenderJob } from './job.ts'
import { createHiddenFilter } from './kustomize/flux.ts'
import { KustomizationRenderer } from './kustomize/render.ts'
import { VariableSources } from './kustomize/substitute-from.ts'
import { joinOutputs, type RenderedSources } from './output.ts'
import { Checkout } from './releases/checkout.ts'
import { renderReleases } from './releases/render.ts'
import type { ChartStore } from './remote/store.ts'
import { ToolRunner } from './tools.ts'

interface Found extends Record<'files' | 'policies' | 'flux', readonly SourceFile[]> {
  above: readonly DiskPath[]
  watch: DiskWatch | undefined
  minor: number | undefined
}

/** Builds the kustomizations, then the charts and releases. Throws `CONFIG_INVALID`. */
export async function renderRepository(
  job: RenderJob,
  gatherer: SourceGatherer,
  { files, policies, above, flux, watch, minor = ASSUMED_MINOR }: Found,
): Promise<RenderedSources> {
  const { io, flags } = job
  const { repositories, omissions } = gatherer
  const tools = flags.render && new ToolRunner({ env: io.env, signal: io.signal, repositories })
  const all = [...files, ...(await gatherer.gatherHidden(createHiddenFilter(flux, repositories)))]
  const onPath = (absolute: string) => watch?.file(absolute)
  const omitted = await findOmittedExceptions(gatherer.listRead('files'))
  const patched = findPatchedExceptions([...gatherer.kustomizations, ...above], all)
  const applied = all.filter(
    (each) => !patched.includes(each) && !omitted.some(({ file }) => file === each.name),
  )
  const formatPipedScan = createPipedScan(flags, applied)
  const checkout = new Checkout(gatherer, onPath)
  const kustomizations = new KustomizationRenderer(
    { files: all, kustomizations: gatherer.kustomizations, above, repositories },
    {
      tools,
      omissions,
      checkout,
      given: policies,
      sources: new VariableSources(policies, flags.complete === true),
      formatPipedScan,
      isFixing: flags.fix === true,
      isSeen: (real) => gatherer.isSeen(real),
      onPath,
    },
  )
  const charts = new ScannedCharts(job, gatherer, formatPipedScan())
  if (!tools) {
    const built = await kustomizations.render()
    const notices = checkout.listNotices()
    const joined = joinOutputs([{ ...built, notices }, charts.listUnrendered()])
    const holders = built.files.filter(({ text }) => text.includes(FLUX_GROUP))
    const manifests = listManifests(holders, ['Kustomization'])
    const releases = new Map(manifests.map((it) => [getReleaseKey(it), built.listUnbuilt(it)]))
    return { ...joined, releases }
  }
  await charts.readOptions()
  let store: Promise<ChartStore> | undefined
  const helm = new ChartRenderer({
    tools,
    minor,
    isExcluded: (file) => gatherer.exclude(file),
    onFolder: (real) => gatherer.watchFolder(real),
    async fetch(chart) {
      store ??= import('./remote/store.ts').then(
        (loaded) => new loaded.ChartStore(io, flags.chartHost ?? [], repositories),
      )
      return (await store).get(chart)
    },
  })
  const scanned = new Map(all.map((file) => [file.real, file]))
  const renderers = { tools, kustomizations, charts, helm }
  const rendered = await renderReleases({
    flags,
    gatherer,
    scanned,
    policies,
    checkout,
    ...renderers,
  })
  return { ...rendered, unlistedHosts: (await store)?.unlistedHosts }
}
