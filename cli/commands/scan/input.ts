import path from 'node:path'
import { refuseInterrupted } from '#cli/common/errors.ts'
import { MANIFEST_NAME, readInput, STDIN } from '#cli/common/input.ts'
import { getLibraryPaths } from '#cli/common/library/source.ts'
import type { DiskWatch } from '#cli/common/watch.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import { isStream, resolveRealPath, statIfThere, toDiskPath } from '#cli/files/paths.ts'
import { renderSources } from '#cli/render/sources.ts'
import { parseValuesOption } from '#cli/sources/charts.ts'
import { IGNORE_FILE } from '#cli/sources/exclusions.ts'
import { SourceGatherer } from '#cli/sources/gather.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import { listSources } from '#shared/tools/scan/rendered.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'
import type { GatheredInput, ScanJob } from './job.ts'
import type { ScanProject } from './options.ts'
import { checkScannedPolicies, selectGivenPolicies } from './policies.ts'

/** Reads all that a scan needs. Throws `CONFIG_INVALID` if an output would replace any of it. */
export async function readScanInput(
  job: ScanJob,
  project: ScanProject,
  watch: DiskWatch | undefined,
): Promise<GatheredInput> {
  const { io, paths, flags, settings } = job
  const {
    policies = [],
    old = [],
    library = [],
    exclude = [],
    baseline = [],
    registry = [],
  } = flags
  const values = (flags.values ?? []).map(parseValuesOption)
  const valuesFiles = values.map(({ value }) => value)
  const used = [project.paths, getLibraryPaths(library), registry, valuesFiles].flat()
  const reserved = used.concat(baseline)
  // The shell may have redirected the report into the folder that is scanned.
  const outputs = [...writtenBy(job), '/dev/stdout', '/dev/stderr']
  const written = outputs.map((file) => path.basename(resolveRealPath(file)))
  for (const each of reserved)
    watch?.tree(each, (name) => MANIFEST_NAME.test(name) && !written.includes(name))
  const gatherer = new SourceGatherer(io, {
    exclude,
    reserved,
    outputs,
    values,
    watch,
    refusesOutsideLinks: flags.render === true,
  })
  const found = await io.killable(() => gatherer.gather({ files: paths, policies, old }))
  const given = await selectGivenPolicies(gatherer, found.policies)
  const libraries = await io.killable(() => getLibraries(job))
  const minor = settings.minor ?? parseMinor(project.kubernetes)
  // Rendering is not killable, because it has temporary folders to remove.
  const rendered = await renderSources(job, gatherer, found, { watch, minor })
  const { unrendered, releases, unlistedHosts, notices = [] } = rendered
  const scanned = await checkScannedPolicies(gatherer, rendered.files)
  const { files } = scanned
  refuseInterrupted(io.signal)
  const sources = [gatherer.kustomizations, listSources(files)].flat()
  const read = [...Object.values(found), sources, project.policies, libraries.files].flat()
  await refuseOverwrites(job, [...paths, ...used, ...read.map(({ name }) => name)])
  const { omissions } = gatherer
  return {
    ...settings,
    files,
    unrendered,
    releases,
    unlistedHosts,
    skippedFiles: gatherer.skippedFiles,
    policies: [...project.policies, ...given],
    mixedFiles: project.isMixed ? project.policies.map(({ name }) => name) : [],
    old: flags.old && found.old,
    libraries: libraries.files,
    baseline: await io.killable(() => getBaseline(job)),
    adviseOnStray: (file) =>
      file === STDIN ? undefined : `leave such files out with --exclude or in ${IGNORE_FILE}`,
    isForBaseline: flags.writeBaseline !== undefined,
    minor,
    errors: [...omissions.errors(), ...scanned.errors],
    notices: [
      ...project.notices,
      ...scanned.notices,
      ...libraries.notices,
      ...notices,
      ...omissions.notices(flags.verbose === true),
    ],
  }
}

function writtenBy({ targets, flags }: ScanJob): string[] {
  const files = targets.filed.map(({ file }) => file).concat(flags.writeBaseline ?? [])
  return files.filter((file) => !isStream(statIfThere(file)))
}

async function refuseOverwrites(job: ScanJob, inputs: readonly string[]): Promise<void> {
  const { baseline, writeBaseline } = job.flags
  const written = writtenBy(job)
  // Checking thousands of inputs is slow, so it is skipped if no output file exists yet.
  const atRisk = written.some(statIfThere) ? inputs : []
  await refuseOverwrite(written, [...atRisk, IGNORE_FILE, '/dev/stdin'])
  // Only a new baseline may replace the old one.
  const reports = written.filter((file) => file !== writeBaseline)
  if (baseline !== undefined) await refuseOverwrite(reports, [baseline])
}

async function getLibraries({ io, flags }: ScanJob) {
  if (flags.library === undefined) return { files: [], notices: [] }
  const { loadLibraries } = await import('./library/load.ts')
  return loadLibraries(io, flags.library, flags)
}

async function getBaseline({ io, flags }: ScanJob): Promise<ScanFile | undefined> {
  if (flags.baseline === undefined) return undefined
  const { file, text } = await readInput(io, flags.baseline)
  return { name: toDiskPath(file).name, text }
}
