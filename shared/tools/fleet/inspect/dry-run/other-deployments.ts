import { type FunctionReport, listFunctionReports } from '../../../../admission/dry-run/report.ts'

// Every deployment with webhooks in a cluster answers the dry-run Pod, and all may use the same
// cluster name. If the webhooks' URLs cannot be read, the deployments can be distinguished only by
// the reports in their warnings.

/** What the functions of these files would report. */
export interface OwnReport extends Pick<FunctionReport, 'policySet' | 'config'> {
  baseName: string
}

/** Captures a warning of the functions: its kind, the hash of its path or caller, and its text. */
const WARNING = /countersign (answered|reports|login) ([0-9a-f]+)([^"\n]*)/g

/** The rank of a report that is certainly another deployment's. */
const FOREIGN = 0

/**
 * Ranks how likely a report is to come from our deployment, where higher is more likely. The base
 * name is unique in a cluster but not conclusive: the functions report the one that they were last
 * deployed with.
 */
function rankReport(report: FunctionReport, own: OwnReport): number {
  const hasOwnTokens = report.config === own.config
  if (report.baseName === own.baseName) return hasOwnTokens ? 3 : 2
  return hasOwnTokens && report.policySet === own.policySet ? 1 : FOREIGN
}

/**
 * Removes other deployments' warnings from a dry run's warnings, and returns their caller hashes. A
 * caller hash identifies a token, so all of our instances are kept even if their reports differ
 * during a rollout.
 */
export function dropOtherDeployments(
  warnings: string,
  own: OwnReport,
  mayBeOwn: (caller: string) => boolean,
): { warnings: string; otherCallers: string[] } {
  const lines = [...warnings.matchAll(WARNING)].map((match) => {
    const [text, kind, hash = '', rest = ''] = match
    const [report] = listFunctionReports(text, () => true)
    const rank = report && mayBeOwn(hash) ? rankReport(report, own) : FOREIGN
    return { at: match.index, kind, hash, rank, hasProblem: rest.startsWith(':') }
  })
  const reports = lines.filter(({ kind }) => kind === 'reports')
  const best = Math.max(...reports.map(({ rank }) => rank), FOREIGN + 1)
  const callers = new Set(reports.filter(({ rank }) => rank === best).map(({ hash }) => hash))
  const ownReports = reports.filter(({ hash, rank }) => callers.has(hash) && rank !== FOREIGN)
  if (ownReports.length === reports.length) return { warnings, otherCallers: [] }
  // An `answered` warning has the hash of the URL's path instead of the caller's. So only the
  // report that follows it identifies its deployment.
  const kept = lines.filter((line, index) => {
    if (line.kind === 'reports') return ownReports.includes(line)
    if (line.kind === 'login') return callers.has(line.hash)
    if (!line.hasProblem) return ownReports.length > 0
    return ownReports.some((report) => report === lines[index + 1])
  })
  const isKept = (at: number) => kept.some((line) => line.at === at)
  return {
    warnings: warnings.replace(WARNING, (text, _kind, _hash, _rest, at) =>
      isKept(at) ? text : '',
    ),
    otherCallers: reports.map(({ hash }) => hash).filter((hash) => !callers.has(hash)),
  }
}
