import { toAdmissionError } from '../../../errors.ts'
import { withTimeout } from '../../../timeout.ts'
import { selectPolicies } from '../../webhook/cluster-options.ts'
import { findBlockedMap } from '../inspect/blocked-map.ts'
import { describeFiles } from '../inspect/functions/compare.ts'
import { TokenMask } from '../inspect/mask.ts'
import { type Commands, type Problem, unknown } from '../inspect/problems.ts'
import { examine, type Findings, type StatusOptions } from './examine.ts'
import { isFailingClosed } from './fails-closed.ts'
import { listActions, listEndingExceptions, listFileProblems, noteRewrites } from './files.ts'
import { noteGaps } from './gaps.ts'
import { type ClusterStatus, getStatus } from './report.ts'
import { listObstacles } from './verified-list.ts'

/** Tells whether a cluster is protected and up to date. It writes nothing, and never throws. */
export async function readStatus(options: StatusOptions): Promise<ClusterStatus> {
  const { deployment, cluster, hash, now, timeoutMs, commands } = options
  const policies = selectPolicies(deployment, cluster, hash)
  const { policySet, mode } = describeFiles(options)
  const mask = new TokenMask()
  let result: ClusterStatus = {
    name: cluster.name,
    status: 'unknown',
    enforcement: 'unknown',
    webhooks: 'unknown',
    dryRun: 'unknown',
    functions: [],
    files: { policySet, mode, ...listActions(policies, cluster) },
    breakGlass: [],
    exceptions: listEndingExceptions(policies, cluster, now),
    certificates: [],
    logins: [],
    checks: [],
    problems: [],
  }
  let isDryRunDenied = false
  let tool: Findings['tool']
  const record = ({
    problems = [],
    isDryRunDenied: isDenied = false,
    tool: seen,
    ...found
  }: Findings) => {
    tool ??= seen
    isDryRunDenied ||= isDenied
    result = { ...result, ...found, problems: [...result.problems, ...problems] }
  }
  try {
    record({ problems: await noteRewrites(policies, now) })
    if (cluster.replacements !== undefined) {
      const { obstacles, problems } = await listObstacles(options)
      record({ replacements: { state: 'unknown', obstacles }, problems })
      record({ problems: (await findBlockedMap(options)).map(({ problem }) => problem) })
    }
    const obstacles = result.replacements?.obstacles ?? []
    const call = { what: 'the cluster', code: 'CLUSTER_UNAVAILABLE' } as const
    await withTimeout(options.signal, timeoutMs, call, async (signal) => {
      const client = await options.connect(signal)
      return examine({ ...options, client, signal, mask, obstacles }, record)
    })
  } catch (thrown) {
    record({ problems: [describeError(thrown, result, commands)] })
  }
  const problems = [
    ...result.problems,
    ...listFileProblems(result, policies, cluster, now),
    ...noteGaps({ ...options, tool }),
  ].map((problem) => ({ ...problem, message: mask.apply(problem.message) }))
  const failsClosed = isFailingClosed({ ...result, problems, isDryRunDenied }, policies, cluster)
  return {
    ...result,
    status: getStatus(problems),
    ...(failsClosed && { failsClosed }),
    ...(tool && { appliedBy: { tool: tool.name, kind: tool.kind, name: tool.source } }),
    problems,
  }
}

function describeError(
  thrown: unknown,
  { webhooks }: ClusterStatus,
  { kubectl, doctor }: Commands,
): Problem {
  const { message, reason } = toAdmissionError(thrown, 'reading the cluster')
  // The API server answered the earlier requests, so it is probably waiting for the functions.
  if (reason === 'timeout' && webhooks !== 'unknown')
    return unknown(
      'not-tested',
      'the dry-run Pod got no response in time',
      `run \`${doctor}\`, or raise --timeout`,
    )
  const fix = `check \`${kubectl} get validatingwebhookconfigurations,namespaces\``
  return unknown(
    'cluster-unread',
    message,
    reason === 'timeout' ? `${fix}, or raise --timeout` : fix,
  )
}
