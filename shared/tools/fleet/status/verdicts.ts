import type { KubeClient } from '../../../cluster/kube-client.ts'
import { RENEW_DATE } from '../../../engine/time/foresee.ts'
import { stringAt } from '../../../json/fields.ts'
import {
  type CompiledPolicy,
  compareTexts,
  isImagePolicy,
  policyId,
  policyKey,
  policyKeys,
} from '../../../policy/types.ts'
import { explainForbiddenNamespace } from '../../webhook/platforms.ts'
import {
  type AskOptions,
  askForChecks,
  isLimited,
  listResults,
  type PodAnswer,
  type SendPod,
} from '../inspect/check/ask.ts'
import { type CheckFinding, listFindings } from '../inspect/check/findings.ts'
import { describeFindings } from '../inspect/check/problems.ts'
import { isRunning } from '../inspect/check/question.ts'
import type { Sample } from '../inspect/check/sample.ts'
import { listPodPolicies } from '../inspect/check/sampled-pod.ts'
import { createAsDryRun, type DryRunOutcome } from '../inspect/dry-run/send.ts'
import { addPolicies, note, type Problem } from '../inspect/problems.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'
import type { ClusterStatus } from './report.ts'

/**
 * Has the functions try their keys and evaluate the sample, by dry-run Pods that go through the
 * cluster.
 */
export async function askForVerdicts(
  subject: DeployedCluster & { client: KubeClient },
  sample: Sample,
  outcomes: readonly DryRunOutcome[],
): Promise<Pick<ClusterStatus, 'checks' | 'problems'>> {
  const answers = await askForChecks(subject, sample, createAskOptions(subject, outcomes))
  const findings = listFindings(subject, sample, answers)
  const context = { subject, sample, answers, findings }
  return {
    checks: findings.map(({ id: _id, evidence: _evidence, isLimited: _limited, ...rest }) => rest),
    problems: [
      ...describeFindings(findings, subject),
      ...noteUntried(context),
      ...noteRunningOut(context),
    ],
  }
}

/** Returns the options with which questions go through the cluster's API server. */
export function createAskOptions(
  { client, cluster }: DeployedCluster & { client: KubeClient },
  outcomes: readonly DryRunOutcome[],
): AskOptions & Required<Pick<AskOptions, 'isOwn'>> {
  const send: SendPod = async (pod) => {
    const namespace = stringAt(pod, 'metadata', 'namespace')
    if (explainForbiddenNamespace(cluster.platform, namespace))
      return { allowed: false, message: `the platform manages ${namespace}`, warnings: '' }
    const { warnings, refusal } = await createAsDryRun(pod, client)
    return { allowed: refusal === undefined, message: refusal ?? '', warnings }
  }
  return {
    send,
    isOwn: (hash) =>
      outcomes.some(({ group }) => group.isOwnReport(hash)) &&
      !outcomes.some(({ otherCallers }) => otherCallers?.includes(hash)),
    // The last group is called last, so a Pod that has reached it has passed everything else.
    fallback: outcomes.findLast(({ result }) => result === 'answered')?.namespace,
  }
}

interface Asked {
  subject: DeployedCluster
  sample: Sample
  answers: readonly PodAnswer[]
  findings: readonly CheckFinding[]
}

/** Names for each policy the sampled Pod whose scan runs out first, if that is soon. */
function noteRunningOut({ subject, answers }: Asked): Problem[] {
  const running = answers.filter(({ pod }) => isRunning(pod))
  return listPodPolicies(subject).flatMap((policy) => {
    const [first] = running
      .flatMap((answer) =>
        listResults(answer, policyId(policy)).flatMap(({ until, message }) =>
          until ? { until, message: `the replacement of Pod ${answer.pod.name} ${message}` } : [],
        ),
      )
      .sort((a, b) => compareTexts(a.until, b.until))
    if (first === undefined) return []
    const fix = `${RENEW_DATE}. Status tries only some Pods, so run \`countersign audit --cluster ${subject.cluster.name}\` to list all such workloads`
    return { ...note('time-runs-out', first.message, fix), policies: [policyKey(policy)] }
  })
}

/** Names the policies that were not tried, and why. */
function noteUntried({ subject, sample, answers, findings }: Asked): Problem[] {
  const policies = listPodPolicies(subject)
  const describe = (why: string, some: readonly CompiledPolicy[], fix?: string) =>
    some.length === 0 ? [] : [addPolicies(note('policy-not-tried', why, fix), policyKeys(some))]
  const rbac = `countersign rbac --cluster ${subject.cluster.name} --for sync audit`
  const results = answers.flatMap((each) => each.results)
  if (results.length === 0)
    return describe(
      'no check of keys and policies reached the functions, so these policies were not tried',
      policies,
    )
  if (answers.some(isLimited))
    return describe(
      'the functions have reached their rate limit for checks, so these policies were not tried in full',
      policies,
      'run status again in a minute',
    )
  if (sample.seen === 'none')
    return describe(
      'this login could not list Pods, so these policies were not tried on the running images',
      policies.filter(isImagePolicy),
      `use a login that may list Pods, such as that of \`${rbac}\``,
    )
  const untried = new Set(
    findings.filter(({ state }) => state === 'not-tried').map(({ name }) => name),
  )
  return describe(
    'the functions gave no verdict on the running Pods that these policies cover',
    policies.filter((policy) => untried.has(policyId(policy))),
    results.some(({ isRelayed }) => isRelayed)
      ? "use a login that may create Pods in those Pods' namespaces"
      : `run \`countersign audit --cluster ${subject.cluster.name}\`, which evaluates them with your own logins`,
  )
}
