import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import { type CheckFinding, listFindings } from '#shared/tools/fleet/inspect/check/findings.ts'
import { describeFindings } from '#shared/tools/fleet/inspect/check/problems.ts'
import { isRunning } from '#shared/tools/fleet/inspect/check/question.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { listDenying } from './ask-pod.ts'
import { isBlockId } from './blocks.ts'
import type { ReadCluster } from './clusters.ts'
import type { Fault } from './faults.ts'
import { type ClusterAnswers, hasResults, type Reply } from './sample.ts'

/**
 * Lists the faults in the reply `after`, compared with the serving version's reply `before`. If
 * `before` has no answers, the faults are those that `status` would report. Policy and registry
 * failures are only notes while the serving version is down, and in a cluster for which `isIdle` is
 * true because it does not call yet.
 */
export function compareReplies(
  before: Reply | undefined,
  after: Reply,
  isIdle: (cluster: ReadCluster) => boolean = () => false,
): Fault[] {
  if (after.state === 'down') return [{ kind: 'broken', message: after.reason }]
  const earlier = before?.state === 'answered' ? before.clusters : []
  return after.clusters.flatMap((now) => {
    const cluster = now.subject.cluster.name
    const old = earlier.find(({ subject }) => subject.cluster.name === cluster)
    const isDown = before?.state === 'down'
    const isExcused = (finding: CheckFinding) =>
      ['policy', 'registry'].includes(finding.type)
        ? isDown || isIdle(now)
        : isDown && isOutage(finding)
    return compareCluster(old, now, isExcused).map((fault) => ({ ...fault, cluster }))
  })
}

/**
 * True if a service was unavailable or timed out. While the serving version is down, such a failure
 * is excused, because the check cannot find out whether it is new.
 */
function isOutage({ evidence }: CheckFinding): boolean {
  return evidence.every(
    ({ code = '' }) => code.endsWith('_UNAVAILABLE') || code === 'DEADLINE_EXCEEDED',
  )
}

function compareCluster(
  old: ClusterAnswers | undefined,
  now: ClusterAnswers,
  isExcused: (finding: CheckFinding) => boolean,
): Fault[] {
  if (now.crash !== undefined) return [{ kind: 'broken', message: now.crash }]
  const before = old && hasResults(old) ? old : undefined
  if (!hasResults(now)) {
    const why = now.answers[0]?.message
    const wasSo = old !== undefined && !before && old.answers[0]?.message === why
    const message = `the functions do not evaluate any policy${why ? `: ${why}` : ''}`
    return now.answers.length === 0 ? [] : [{ kind: wasSo ? 'earlier' : 'broken', message }]
  }
  const findings = toFindings(now)
  const earlier = before && {
    findings: toFindings(before),
    results: before.answers.flatMap(({ results }) => results),
  }
  // Only a finding with evidence is a problem, and a project may have a thousand others.
  const described = findings
    .filter(({ evidence }) => evidence.length > 0)
    .flatMap((finding) =>
      describeFindings([finding], now.subject, findings).map((problem) => ({
        finding,
        kind: isExcused(finding)
          ? ('note' as const)
          : classify(finding, problem.level === 'fail', earlier),
        message: formatProblem(problem),
      })),
    )
  const broken = described.filter(({ kind }) => kind === 'broken').map(({ finding }) => finding)
  const denials = (before ? listNewDenials(before, now) : []).filter(
    ({ result }) =>
      !broken.some(
        ({ type, name }) => result.state === 'error' && (name === result.name || type === 'secret'),
      ),
  )
  const isDenying = ({ type, name }: CheckFinding) =>
    type === 'policy' && denials.some(({ result }) => result.name === name)
  // The comparison of workloads names what a block stops.
  const unmeant = denials.filter(
    ({ result }) => result.state !== 'rejected' || !isBlockId(now.subject.deployment, result.name),
  )
  return [
    ...checkBundle(now, old),
    ...described.filter(({ finding }) => !isDenying(finding)),
    ...groupsOf(unmeant, ({ result }) => result.name).map(describeDenials),
  ]
}

/**
 * Finds a version that has no policy bundle. Before the first bundle is published, the store has
 * none, so a store that gives none counts only if the serving version has one.
 */
function checkBundle(now: ClusterAnswers, old: ClusterAnswers | undefined): Fault[] {
  const select = (version?: ClusterAnswers) =>
    version?.answers.flatMap(({ results }) => results.filter(({ type }) => type === 'bundle')) ?? []
  const errors = select(now).filter(({ state }) => state === 'error')
  const refusal = errors.find(({ code }) => code === 'POLICY_BUNDLE_REFUSED')
  const error = refusal ?? errors[0]
  if (error === undefined) return []
  const why = error.message ?? `${error.code}; see the function log`
  const message = `the functions have no policy bundle, and use the policies of their build: ${why}`
  const before = select(old)
  if (before.some((each) => each.code === error.code && each.message === error.message))
    return [{ kind: 'earlier', message }]
  const hasLoaded = before.some(({ state }) => state === 'ok')
  return [{ kind: refusal || hasLoaded ? 'fallback' : 'note', message }]
}

function toFindings({ subject, sample, answers }: ClusterAnswers): CheckFinding[] {
  return listFindings(subject, sample, answers)
}

/**
 * The serving version's answers. Findings cover only the policies of the new files, so the raw
 * results are kept for policies that were removed or renamed.
 */
interface Earlier {
  findings: readonly CheckFinding[]
  results: readonly CheckResult[]
}

/** Decides which kind of fault a finding is. `isFailure` is true if it would fail `status`. */
function classify(
  finding: CheckFinding,
  isFailure: boolean,
  before: Earlier | undefined,
): Fault['kind'] {
  const { id, type, state } = finding
  if (before && wasFailing(finding, before)) return 'earlier'
  if (type === 'key' || type === 'seal' || type === 'secret') return 'broken'
  const hasWorked = before?.findings.some((old) => old.id === id && old.state === 'ok')
  if (type === 'registry' && hasWorked) return 'broken'
  if (!isFailure) return 'note'
  if (state === 'fails') return 'broken'
  // If the serving version answered, `listNewDenials` compares the two versions Pod by Pod, so this
  // finding is only a note.
  return before === undefined ? 'denial' : 'note'
}

function wasFailing({ id, type, evidence: [now] }: CheckFinding, before: Earlier): boolean {
  const old = before.findings.find((each) => each.id === id && each.state !== 'not-tried')
  if (old !== undefined) return old.evidence[0]?.state === now?.state
  // A new or renamed policy has no earlier finding. Its failure is still an old one if any policy
  // got the same error from the same key service or registry.
  return before.results.some(
    (was) =>
      was.state === 'error' &&
      was.code === now?.code &&
      (type === 'key'
        ? was.message === now?.message
        : type === 'registry' && was.host === now?.host),
  )
}

interface Denial {
  pod: string
  result: CheckResult
}

/** One entry for each policy that denies a running Pod which the serving version admits. */
function listNewDenials(before: ClusterAnswers, now: ClusterAnswers): Denial[] {
  return now.answers.flatMap((answer) => {
    const old = before.answers.find(({ pod }) => pod === answer.pod)
    const wasAdmitted =
      old !== undefined && old.results.length > 0 && listDenying(old.results).length === 0
    if (!isRunning(answer.pod) || !wasAdmitted) return []
    const byPolicy = groupsOf(listDenying(answer.results), ({ name }) => name)
    return byPolicy.map(([result]) => ({ pod: answer.pod.name, result }))
  })
}

function describeDenials(denials: readonly [Denial, ...Denial[]]): Fault {
  const { name, message, code } = denials[0].result
  const why = message ?? code
  const pods = `${denials.length === 1 ? 'Pod' : 'Pods'} ${denials.map(({ pod }) => pod).join(', ')}`
  return {
    kind: 'denial',
    message: `policy ${name} denies the running ${pods}, which the serving version admits${why ? `: ${why}` : ''}`,
  }
}
