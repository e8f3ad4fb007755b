import { counted, numberText } from '../../../../numbers.ts'
import type { NotJudgedReason, ScanCoverage } from '../../report.ts'

/** What follows the number of each reason, and its plural if that differs. */
const REASONS: Readonly<Record<NotJudgedReason, [one: string, many?: string]>> = {
  'no-render': ['release without --render', 'releases without --render'],
  'remote-chart': ['release of a remote chart', 'releases of remote charts'],
  'other-repository': ['release from another repository', 'releases from other repositories'],
  'missing-path': ['path that matches nothing', 'paths that match nothing'],
  'unsupported-source': ['release of an unsupported source', 'releases of unsupported sources'],
  'not-rendered': ['unrendered chart or kustomization', 'unrendered charts or kustomizations'],
  'excluded-namespace': ['in an excluded namespace', 'in excluded namespaces'],
  operator: ['resource of an operator', 'resources of operators'],
  exempt: ['exempt'],
  'no-pods': ['without new Pods'],
  'no-policy': ['that no policy applies to'],
  'uncovered-image': ['with an image that no policy covers', 'with images that no policy covers'],
  refused: ['rejected before the policies run'],
  'skipped-kind': ['left out by --skip-kind'],
  undecided: ['undecided'],
  'input-error': ['with an input error', 'with input errors'],
}

/** `Workloads: 3 judged, 1 not judged (1 in an excluded namespace).` */
export function formatCoverage(coverage: ScanCoverage | undefined): string {
  // The module also renders the reports that earlier versions stored.
  if (coverage === undefined) return 'Workloads: not counted by the version that made this report.'
  const { judged, notJudged, reasons } = coverage
  const parts = reasons.map(({ reason, count }) => {
    const [one, many = one] = REASONS[reason]
    return counted(count, one, many)
  })
  const why = parts.length > 0 ? ` (${parts.join(', ')})` : ''
  return `Workloads: ${numberText(judged)} judged, ${numberText(notJudged)} not judged${why}.`
}

/**
 * Suggests `--chart-host`. The text ends with the option, so that no full stop is copied with it.
 */
export function formatUnlistedHosts(coverage: ScanCoverage | undefined): string | false {
  const hosts = coverage?.unlistedHosts?.join()
  if (!hosts) return false
  // A shell would read the brackets of an IPv6 address as a pattern.
  const value = hosts.includes('[') ? `"${hosts}"` : hosts
  return `To fetch the remote charts, if you trust their hosts, add: --chart-host ${value}`
}

/** What `--quiet` says of the coverage. */
export function formatGapsLine(coverage: ScanCoverage | undefined): string | false {
  if (!coverage?.notJudged) return false
  return [formatCoverage(coverage), formatUnlistedHosts(coverage)].filter(Boolean).join(' ')
}

export function countNotJudged(
  coverage: ScanCoverage | undefined,
  wanted: NotJudgedReason,
): number {
  return coverage?.reasons.find(({ reason }) => reason === wanted)?.count ?? 0
}
