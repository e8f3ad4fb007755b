import { counted } from '../../../numbers.ts'
import { hideCredentials } from '../../../url-credentials.ts'
import { BREAK_GLASS_POLICY } from '../../webhook/selectors.ts'
import type { ScanCluster } from '../cluster/load.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput } from '../input.ts'
import { listSourceNames } from '../rendered.ts'
import { isFailing, type ScanReport } from '../report.ts'
import type { CoverageCounter } from './coverage.ts'
import { hasMatched, type ScanTally } from './tally.ts'

/** Builds the report, with errors that keep an empty scan from looking like a pass. */
export function buildReport(
  input: ScanInput,
  cluster: ScanCluster,
  tally: ScanTally,
  coverage: CoverageCounter,
  diagnostics: ScanDiagnostics,
): ScanReport {
  const result = tally.result()
  const hasPolicies = cluster.policies.length > 0
  // Every cluster has the break-glass policy, so it must not hide that the user's own are missing.
  const hasOwn =
    cluster.knownPolicies.some(({ name }) => name !== BREAK_GLASS_POLICY) ||
    result.policies.some(({ counts }) => hasMatched(counts))
  if (!hasOwn && !cluster.kyverno?.errors.length)
    diagnostics.addError(
      'no policies were found: give them with --policies or --library, put them among the files, or start with --library builtin:baseline ("countersign library" lists the built-in ones)',
    )
  else if (!hasPolicies) diagnostics.addError('no policy is left to evaluate')
  if (tally.size === (input.skippedFiles?.size ?? 0))
    diagnostics.addError('no objects were found to scan')
  else if (hasPolicies) reportUnmatched(cluster, tally, diagnostics, input)
  const { errors, notices } = diagnostics
  const report = {
    files: listSourceNames(input.files),
    ...result,
    coverage: coverage.result(),
    faults: errors.map(withoutCredentials),
    notices: notices.map(withoutCredentials),
  }
  const { isStrict, failsOnWarnings } = input
  return { exitCode: getExitCode(report, input), isStrict, failsOnWarnings, ...report }
}

function withoutCredentials<Said extends { message: string }>(said: Said): Said {
  return { ...said, message: hideCredentials(said.message) }
}

function reportUnmatched(
  { libraryPolicies, sourceFiles }: ScanCluster,
  tally: ScanTally,
  diagnostics: ScanDiagnostics,
  { skippedFiles }: ScanInput,
): void {
  const unused = tally
    .result()
    .policies.filter(({ name, counts }) => !hasMatched(counts) && !tally.exempting.has(name))
    // The break-glass policy usually matches nothing, which must not fail a strict scan.
    .filter(({ name }) => name !== BREAK_GLASS_POLICY)
  const own = unused.filter(({ name }) => !libraryPolicies.has(name))
  const { unseen } = tally
  const but =
    unseen === 0
      ? ''
      : `, but ${counted(unseen, 'object or its Pods', 'objects or their Pods')} could not be evaluated`
  for (const { name, place } of own)
    diagnostics.notice('unused-policy', `policy ${name} matched no object${but}`, place)
  const others = unused.length - own.length
  if (others > 0)
    diagnostics.notice('info', `${others} of the libraries' policies matched no object${but}`)
  for (const place of tally.uncovered.filter(
    ({ file }) => !sourceFiles.has(file) && !skippedFiles?.has(file),
  ))
    diagnostics.notice('uncovered-file', 'no policy applies to this file', place)
}

function getExitCode(
  { faults: errors, notices, counts }: Omit<ScanReport, 'exitCode'>,
  { isStrict, failsOnWarnings }: ScanInput,
): ScanReport['exitCode'] {
  if (errors.length > 0) return 2
  if (counts.fail > 0) return 1
  if (counts.unknown > 0) return 2
  if (notices.some((notice) => isFailing(notice, { isStrict }))) return 1
  return failsOnWarnings && counts.warn > 0 ? 1 : 0
}
