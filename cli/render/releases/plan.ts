import path from 'node:path'
import { getName, stringAt } from '#shared/json/fields.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import type { ScanManifest } from '#shared/tools/scan/input.ts'
import { formatObject } from '#shared/tools/scan/names.ts'
import type { RenderSource, ScanRelease } from '#shared/tools/scan/report.ts'
import { getChartName } from '../helm/load.ts'
import { toKey } from '../helm/release.ts'
import { planApplication } from './application.ts'
import { planApplicationSet } from './application-set.ts'
import type { ReleaseContext } from './context.ts'
import { planHelmRelease } from './helm-release.ts'
import { attempt, type Install, type Planned } from './install.ts'
import { ReleaseVariables } from './variables.ts'

/** Sources of all releases in a scan. A chart can print Applications that install it again. */
const MAX_SOURCES = 10_000

/** One source to render, as one apply. */
export interface Plan {
  /** Equal for plans with the same result. */
  key: string
  planned: Planned
  from: RenderSource & { release: ScanRelease }
  /** The release, once for each apply that has it. */
  manifests: [ScanManifest, ...ScanManifest[]]
  variables: ReleaseVariables
}

interface Settings extends Omit<ReleaseContext, 'manifest' | 'variables'> {
  hasFlux: boolean
}

/** Says what these releases install. */
export async function planReleases(
  releases: readonly ScanManifest[],
  settings: Settings,
): Promise<Plan[]> {
  const plans: Plan[] = []
  for (const manifest of releases) {
    const variables = new ReleaseVariables(settings.hasFlux)
    const all =
      plans.length < MAX_SOURCES
        ? await planRelease({ ...settings, manifest, variables })
        : [{ failure: `one scan renders at most ${MAX_SOURCES} sources of releases` }]
    for (const [at, planned] of all.entries()) {
      const from = describeSource(planned, manifest, variables)
      const key = toKey([from, at, planned, [...variables.reasons]])
      plans.push({ key, planned, from, manifests: [manifest], variables })
    }
  }
  // An Application may install the folder that it is in, and is then found there again.
  const distinct = groupsOf(plans, ({ key }) => key).map(([first, ...others]): Plan => {
    return { ...first, manifests: [...first.manifests, ...others.flatMap((it) => it.manifests)] }
  })
  return withDistinctNames(withDistinctNames(distinct, describeOrigin), (_, at) => `#${at + 1}`)
}

/** The name of a release that installs itself would grow with each round. */
function describeOrigin({ from, manifests: [{ renderedFrom: parent }] }: Plan): string {
  return `in ${parent && !parent.release ? parent.name : from.release.place.file}`
}

function planRelease(given: ReleaseContext): Promise<Planned[]> {
  const object = given.variables.mask(given.manifest)
  const namespace = stringAt(object, 'metadata', 'namespace') || given.namespace
  const context = { ...given, namespace }
  if (object.kind === 'Application') return planApplication(object, context)
  if (object.kind === 'ApplicationSet') return planApplicationSet(object, context)
  return attempt(() => [planHelmRelease(object, context)])
}

/** Baselines keep the name, so it holds nothing that changes with a version or another release. */
function describeSource(
  planned: Planned,
  { object, locate, renderedFrom: parent }: ScanManifest,
  variables: ReleaseVariables,
): Plan['from'] {
  const [kind, namespace] = [stringAt(object, 'kind'), stringAt(object, 'metadata', 'namespace')]
  const release = { kind, name: getName(object), namespace, place: locate([]) }
  const { file } = release.place
  if (!('source' in planned)) return { type: 'chart', name: formatObject(release), file, release }
  const { source, application } = planned
  const subject = application ? `Application ${application}` : formatObject(release)
  const overlay = parent?.file.match(/^(.*)\/kustomization[^/]*$/i)?.[1]
  const where = overlay && overlay !== path.posix.dirname(file) ? ` in ${overlay}` : ''
  const name = variables.unmaskText(`${getSourceName(source)} (${subject}${where})`)
  const type = 'helm' in source ? 'chart' : 'kustomize' in source ? 'kustomization' : 'folder'
  return { type, name, file, release }
}

/**
 * Returns a name that distinguishes a source from the others of its release. Undefined if planning
 * ended before the source was known.
 */
export function nameSource({ planned, variables }: Plan): string | undefined {
  if (!('source' in planned)) return undefined
  const { source, application } = planned
  const name = getSourceName(source)
  return variables.unmaskText(application ? `${name} (Application ${application})` : name)
}

function getSourceName(source: Install['source']): string {
  const found = 'helm' in source ? source.helm.chart : source
  return 'folder' in found ? found.folder.name : getChartName(found)
}

function withDistinctNames(plans: Plan[], describe: (plan: Plan, at: number) => string): Plan[] {
  return groupsOf(plans, ({ from }) => from.name).flatMap((alike) =>
    alike.length === 1
      ? alike
      : alike.map((plan, at) => {
          const name = `${plan.from.name} ${describe(plan, at)}`
          return { ...plan, key: `${plan.key} ${name}`, from: { ...plan.from, name } }
        }),
  )
}
