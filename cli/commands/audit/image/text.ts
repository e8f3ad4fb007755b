import { pinnedDigest } from '#shared/image/pin.ts'
import { joinFirst, MAX_NAMES } from '#shared/listing.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { printable } from '#shared/text.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type {
  DerivedImage,
  FoundDigest,
  ImageReport,
  Match,
  SearchedCluster,
  UseState,
} from './report.ts'

/** A registry that is down leaves a gap for each of its images, which would bury the matches. */
const MAX_GAPS = 10

export const nameWorkload = (each: Pick<Match, 'kind' | 'namespace' | 'name'>) =>
  `${each.kind} ${each.namespace}/${each.name}`

export function renderSearch(report: ImageReport, isVerbose: boolean): string {
  const sections = [
    report.digests.map(describeDigest),
    report.derived.map(describeDerived),
    ...report.clusters
      .filter(({ error }) => error === undefined)
      .map((cluster) => renderCluster(cluster, isVerbose)),
    describeGaps(report, isVerbose),
    [summarize(report)],
  ]
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.map((line) => `${printable(line)}\n`).join(''))
    .join('\n')
}

export function describeDigest({ digest, relation, of }: FoundDigest): string {
  if (relation === 'platform') return `${digest} is a platform of ${of}`
  if (relation === 'config') return `${digest} has the same config as ${of}`
  if (relation === 'layers')
    return `${digest} has the same layers, entrypoint, command and environment as ${of}`
  if (relation === 'index') return `${digest} is an index that holds ${of}`
  return `${digest} is named by ${of.endsWith(digest) ? '--image' : of}`
}

export function describeDerived({ digest, of, image }: DerivedImage): string {
  return `${digest} has all layers of ${of}, but is no copy, so a block leaves it out: to block it too, add --image ${image}`
}

function renderCluster({ name, pods, matches }: SearchedCluster, isVerbose: boolean): string[] {
  const workloads = grouped(matches, nameWorkload)
  const found = workloads.size > 0 ? `found in ${counted(workloads.size, 'workload')}` : 'not found'
  const renderMatch = ({ state, image, digest, isDerived, containers, objects }: Match) => [
    `    ${state.padEnd(11)}  ${image}${digest && digest !== pinnedDigest(image) ? ` (${digest})` : ''}${isDerived ? ', which has all layers of the image' : ''}`,
    `${' '.repeat(17)}as ${containers.join(', ')} in ${joinFirst(objects, isVerbose ? objects.length : MAX_NAMES)}`,
  ]
  return [
    `${name}: ${counted(pods, 'Pod')} searched, ${found}`,
    ...[...workloads].flatMap(([workload, own]) => [`  ${workload}`, ...own.flatMap(renderMatch)]),
  ]
}

/** Names each cluster that was not read, and whatever else may hide a match. */
export function describeGaps({ clusters, unknown }: ImageReport, isVerbose: boolean): string[] {
  const shown = isVerbose ? unknown : unknown.slice(0, MAX_GAPS)
  const more = unknown.length - shown.length
  return [
    ...clusters.flatMap(({ name, error }) =>
      error === undefined ? [] : `cluster ${name} was not searched: ${error}`,
    ),
    ...clusters.flatMap(({ notInDump }) =>
      notInDump ? `not searched, because the dump has none: ${notInDump.join(', ')}` : [],
    ),
    ...shown.map(({ message, isRollbackOnly, isImported }) =>
      isImported
        ? `not compared: ${message}`
        : `unknown${isRollbackOnly ? ' rollback' : ''}: ${message}`,
    ),
    ...(more > 0 ? [`unknown: ${numberText(more)} more, which --verbose lists`] : []),
  ]
}

export function summarize({ clusters, derived, exitCode }: ImageReport): string {
  const count = (state: UseState, list: (match: Match) => readonly string[]) =>
    clusters
      .map(({ matches }) => new Set(matches.filter((each) => each.state === state).flatMap(list)))
      .reduce((sum, { size }) => sum + size, 0)
  const pods = count('runs', ({ namespace, objects }) =>
    objects.map((pod) => `${namespace} ${pod}`),
  )
  const countWorkloads = (state: UseState) => count(state, (match) => [nameWorkload(match)])
  const found = `The image runs in ${counted(pods, 'Pod')}. ${counted(countWorkloads('would-start'), 'workload')} would start it, and ${numberText(countWorkloads('rollback'))} could roll back to it.`
  return [
    found,
    ...(derived.length > 0
      ? [`That includes ${counted(derived.length, 'other image')} with all of its layers.`]
      : []),
    ...(exitCode === 2 ? ['The search is incomplete, so there may be more.'] : []),
  ].join(' ')
}
