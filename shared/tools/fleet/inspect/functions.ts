import { PROBE_POD } from '../../../admission/probe.ts'
import type { ProbeReport } from '../../../admission/probe-report.ts'
import { grouped } from '../../grouped.ts'
import { fail, getStatus, note, type Problem, unknown } from '../status/report.ts'
import { listReports, type ProbeOutcome } from './probe.ts'
import { PROBE_IMAGE } from './probe-pod.ts'

/** What the functions have to run for one cluster. */
export interface Files {
  cluster: string
  policySet: string
  mode: string
}

/** `other-policies` stands for another mode too. */
export type FunctionsState = 'current' | 'other-policies' | 'down' | 'unknown'

/** One from before the report tells only its policy set. */
type Report = Pick<ProbeReport, 'policySet'> & Partial<ProbeReport>

export const DEPLOY = 'build and deploy these files'
export const PUBLISH =
  'sign these policies with `countersign bundle --key KEY --out FILE`, and publish that file'

/** Judges what came of the dry-run Pod, and what the functions told it. */
export function judgeOutcomes(
  outcomes: readonly ProbeOutcome[],
  files: Files,
  doctor = `countersign doctor --cluster ${files.cluster}`,
): Problem[] {
  const problems = outcomes.flatMap(
    (outcome) => judgeOutcome(outcome, outcomes, { ...files, doctor: `run \`${doctor}\`` }) ?? [],
  )
  // The groups mostly share one Pod, and so its failure.
  const distinct = new Map(problems.map((problem) => [problem.message, problem]))
  return [...distinct.values(), ...judgeReports(listReports(outcomes), files)]
}

function judgeOutcome(
  { group, result, text, reports, namespace }: ProbeOutcome,
  all: readonly ProbeOutcome[],
  { cluster, doctor }: { cluster: string; doctor: string },
): Problem | undefined {
  switch (result) {
    case 'answered':
      if (reports.length > 0) return undefined
      // Static webhooks are not told apart, so the answer may be that of the other phase.
      return all.some((each) => each.reports.length > 0) && group.isStatic
        ? fail('functions-down', `the ${group.phase} function gave a dry-run Pod no answer`, doctor)
        : describeTooOld()
    case 'call-failed':
      return fail('functions-down', text, doctor)
    case 'not-evaluated':
      return fail(
        'functions-down',
        text,
        `read the log of the ${group.phase} function, and ${doctor}`,
      )
    case 'unmarked':
      // Without an answer, a webhook that fails closed would have failed the request.
      return group.webhooks.some(({ failurePolicy }) => failurePolicy === 'Ignore')
        ? fail(
            'functions-down',
            `the ${group.name} webhooks failed open: the functions gave a dry-run Pod no answer`,
            doctor,
          )
        : describeTooOld()
    case 'not-allowed':
      return unknown(
        'not-tested',
        'this login may not create a dry-run Pod in any namespace that the webhooks cover',
        `use one that may, such as that of \`countersign rbac --cluster ${cluster} --for sync --test-namespace ${namespace}\``,
      )
    case 'refused':
      return unknown('not-tested', text)
    case 'not-sent':
      // The same function has answered through other webhooks.
      return all.some((each) => each.group.phase === group.phase && each.result === 'answered')
        ? note('not-tested', text)
        : unknown(
            'not-tested',
            text,
            `let a policy match the Pod ${PROBE_POD}, whose image is ${PROBE_IMAGE}, in one namespace`,
          )
  }
}

export function describeTooOld(): Problem {
  return unknown('functions-too-old', 'the functions are too old to say what they run', DEPLOY)
}

/** Compares what the functions run with the files. */
export function judgeReports(reports: readonly Report[], files: Files): Problem[] {
  const judged = reports.flatMap((report) =>
    judgeReport(report, files).map((problem) => ({ problem, phase: report.phase })),
  )
  return [...grouped(judged, ({ problem }) => problem.message).values()].map((same) => {
    const [{ problem, phase }] = same
    const isOne = same.length === 1 && reports.length > 1 && phase !== undefined
    return isOne
      ? { ...problem, message: `${problem.message} (only in the ${phase} phase)` }
      : problem
  })
}

function judgeReport(
  { policySet, source, sequence, cluster, mode }: Report,
  files: Files,
): Problem[] {
  if (cluster !== undefined && cluster !== files.cluster) {
    const message = `the API server calls the functions as cluster ${cluster}`
    return [unknown('other-cluster', message, 'correct clusters[].context in the config')]
  }
  const problems = mode === undefined ? [describeTooOld()] : []
  if (mode !== undefined && mode !== files.mode) {
    const message = `the functions have mode: ${mode} for this cluster, and the files have mode: ${files.mode}`
    problems.push(fail('other-mode', message, DEPLOY))
  }
  if (source === 'fallback') {
    const message =
      'the functions have no policy bundle, and use the policies that they were built with'
    problems.push(note('bundle-not-loaded', message, `read their log, or ${PUBLISH}`))
  }
  if (policySet !== files.policySet && source !== 'none') {
    const message = `the functions run policy set ${policySet}${sequence === undefined ? '' : ` of bundle ${sequence}`}, and the files have ${files.policySet}`
    const isPublished = source === 'bundle' || source === 'fallback'
    problems.push(fail('other-policies', message, isPublished ? PUBLISH : DEPLOY))
  }
  return problems
}

export function isAboutOtherFiles({ type }: Problem): boolean {
  return type === 'other-policies' || type === 'other-mode'
}

/** Sums up the problems of `judgeOutcomes` or `judgeReports`. */
export function getFunctionsState(problems: readonly Problem[]): FunctionsState {
  if (problems.some(({ type }) => type === 'functions-down')) return 'down'
  if (problems.some(isAboutOtherFiles)) return 'other-policies'
  return getStatus(problems) === 'protected' ? 'current' : 'unknown'
}
