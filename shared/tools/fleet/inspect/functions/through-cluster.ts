import { DRY_RUN_POD } from '../../../../admission/dry-run/pod.ts'
import type { FunctionReport } from '../../../../admission/dry-run/report.ts'
import type { KubeClient } from '../../../../cluster/kube-client.ts'
import { grouped } from '../../../grouped.ts'
import type { Namespace } from '../dry-run/namespaces.ts'
import { DRY_RUN_IMAGE } from '../dry-run/pod.ts'
import { type DryRunOutcome, listReports, testGroups } from '../dry-run/send.ts'
import type { WebhookGroup } from '../dry-run/webhook-groups.ts'
import { type Commands, DEPLOY, fail, note, type Problem, PUBLISH, unknown } from '../problems.ts'
import type { DeployedCluster } from '../wanted.ts'
import {
  compareWithFiles,
  type Deployed,
  describeDeployed,
  describeFiles,
  type Files,
} from './compare.ts'
import { isTooOld } from './version.ts'

/** `other-policies` is also used if only the mode differs. */
export type FunctionsState = 'current' | 'other-policies' | 'down' | 'unknown'

/**
 * The result of asking the functions, directly or through a cluster, and of comparing them with the
 * files.
 */
export interface FunctionsComparison {
  /** It is absent if the functions cannot be asked this way. */
  state?: FunctionsState
  /** What the functions say that they run. */
  reports: Deployed[]
  problems: Problem[]
  /** Why the webhooks of the files would not work. Only a direct call can tell before they are applied. */
  obstacle?: Problem
  /** The status of the direct call that failed. */
  httpStatus?: number | undefined
}

export interface DryRunComparison extends FunctionsComparison {
  state: FunctionsState
  reports: FunctionReport[]
  outcomes: DryRunOutcome[]
}

/** Asks the functions by a dry-run Pod, which the API server sends to these webhooks. */
export async function askThroughCluster(
  subject: DeployedCluster & { client: KubeClient; commands?: Commands },
  groups: readonly WebhookGroup[],
  namespaces: readonly Namespace[],
  { triesLogins = false } = {},
): Promise<DryRunComparison> {
  const { client, cluster, commands } = subject
  const { name, platform } = cluster
  const outcomes = await testGroups(groups, { client, namespaces, platform }, { triesLogins })
  const doctor = `run \`${commands?.doctor ?? `countersign doctor --cluster ${name}`}\``
  const failures = outcomes.flatMap(
    (outcome) => findOutcomeProblem(outcome, outcomes, { cluster: name, doctor }) ?? [],
  )
  // The groups usually share one Pod, so its failure is reported only once.
  const distinct = new Map(failures.map((problem) => [problem.message, problem]))
  const reports = listReports(outcomes)
  const problems = [...distinct.values(), ...listPolicyProblems(reports, describeFiles(subject))]
  return { state: getFunctionsState(problems), reports, problems, outcomes }
}

function findOutcomeProblem(
  { group, result, text, reports, namespace }: DryRunOutcome,
  all: readonly DryRunOutcome[],
  { cluster, doctor }: { cluster: string; doctor: string },
): Problem | undefined {
  switch (result) {
    case 'answered':
      if (reports.length > 0) return undefined
      // The answers of static webhooks cannot be distinguished, so this answer may be the other
      // phase's. If that phase sent a report, this one is down rather than too old to send one.
      return all.some((each) => each.reports.length > 0) && group.isStatic
        ? fail('functions-down', `the ${group.phase} function did not answer a dry-run Pod`, doctor)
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
            `the ${group.name} webhooks failed open: the functions did not answer a dry-run Pod`,
            doctor,
          )
        : describeTooOld()
    case 'not-allowed':
      return unknown(
        'not-tested',
        'this login may not create a dry-run Pod in any namespace that the webhooks cover',
        `use a login that may create one, such as that of \`countersign rbac --cluster ${cluster} --for sync --test-namespace ${namespace}\``,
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
            `check the policies' selectors and rules, and let a policy match the Pod ${DRY_RUN_POD}, whose image is ${DRY_RUN_IMAGE}, in one namespace`,
          )
  }
}

export function describeTooOld(): Problem {
  return unknown('functions-too-old', 'the functions are too old for this command', DEPLOY)
}

/** The problems of functions whose cluster, mode or policy set differs from the files. */
export function listPolicyProblems(reports: readonly Deployed[], files: Files): Problem[] {
  const found = reports.flatMap((report) =>
    describeDifferences(report, files).map((problem) => ({ problem, phase: report.phase })),
  )
  return [...grouped(found, ({ problem }) => problem.message).values()].map((same) => {
    const [{ problem, phase }] = same
    const isOne = same.length === 1 && reports.length > 1 && phase !== undefined
    return isOne
      ? { ...problem, message: `${problem.message} (only in the ${phase} phase)` }
      : problem
  })
}

/** The functions apply their own config to a bundle, so publishing may not be enough. */
const PUBLISH_OR_DEPLOY = `${PUBLISH}; if you have changed the config or a trusted root, deploy too`

function describeDifferences(report: Deployed, files: Files): Problem[] {
  if (isTooOld(report)) return [describeTooOld()]
  const { source, cluster, mode } = report
  const differences = compareWithFiles(report, files)
  if (differences.includes('cluster')) {
    const message = `the API server calls the functions as cluster ${cluster}`
    return [unknown('other-cluster', message, 'correct clusters[].context in the config')]
  }
  const problems: Problem[] = []
  if (differences.includes('mode')) {
    const message = `the functions have mode: ${mode} for this cluster, but your files have mode: ${files.mode}`
    problems.push(fail('other-mode', message, DEPLOY))
  }
  if (source === 'fallback') {
    const message =
      'the functions have no policy bundle, and use the policies that they were built with'
    problems.push(note('bundle-not-loaded', message, `read their log, or ${PUBLISH}`))
  }
  if (differences.includes('policy-set') && source !== 'none') {
    const message = `the functions run ${describeDeployed(report)}, but your files have policy set ${files.policySet}`
    const isPublished = source === 'bundle' || source === 'fallback'
    problems.push(fail('other-policies', message, isPublished ? PUBLISH_OR_DEPLOY : DEPLOY))
  }
  return problems
}

export function isPolicyOrModeMismatch({ type }: Problem): boolean {
  return type === 'other-policies' || type === 'other-mode'
}

export function getFunctionsState(problems: readonly Problem[]): FunctionsState {
  if (problems.some(({ type }) => type === 'functions-down')) return 'down'
  if (problems.some(isPolicyOrModeMismatch)) return 'other-policies'
  return problems.every(({ level }) => level === 'note') ? 'current' : 'unknown'
}
