import { findController } from '../../../../admission/owner.ts'
import type { KubeClient } from '../../../../cluster/kube-client.ts'
import type { JsonObject } from '../../../../json.ts'
import { labelsIn } from '../../../../policy/selector.ts'
import { groupsOf } from '../../../grouped.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import { chooseSample, readRunningPods } from '../../inspect/check/sample.ts'
import type { SampledPod } from '../../inspect/check/sampled-pod.ts'
import { getContent, getKind, getWebhooks, MUTATING } from '../../inspect/cluster/objects.ts'
import { chooseLabels, type Namespace, selectForPods } from '../../inspect/dry-run/namespaces.ts'
import { createDryRunPod } from '../../inspect/dry-run/pod.ts'
import { type DryRunOutcome, listReports } from '../../inspect/dry-run/send.ts'
import { describeFiles, differsIn } from '../../inspect/functions/compare.ts'
import type { Commands } from '../../inspect/problems.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import type { ClusterStatus } from '../report.ts'
import { askForVerdicts, createAskOptions } from '../verdicts.ts'
import { countCoverage, deniesUnsignedImage, getEnforcement } from './enforcement.ts'
import { noteExclusions } from './exclusions.ts'
import { mutatePods } from './next-pods.ts'
import { createMissTest } from './reach.ts'
import { createSystemTest, findExclusion, type Survey, surveyPods } from './survey.ts'
import { noteUnlistedPolicies } from './unlisted.ts'
import { noteUnused } from './unused.ts'

interface Reader extends DeployedCluster {
  client: KubeClient
  commands: Commands
  /** Epoch milliseconds. */
  now: number
  signal: AbortSignal
}

/** What status knows of a cluster before it reads the Pods. */
export interface Known {
  namespaces: readonly Namespace[]
  /** All webhook configurations of the cluster, whoever has made them. */
  stored: readonly JsonObject[]
  /** Countersign's objects in the cluster. Static webhooks are assumed to equal `wanted`. */
  applied: readonly JsonObject[]
  wanted: readonly JsonObject[]
  outcomes: readonly DryRunOutcome[]
}

type Examined = Pick<ClusterStatus, 'enforcement' | 'coverage' | 'checks' | 'problems'>

/**
 * Reads the running Pods, computes the policies' coverage, and has the functions verify a sample.
 */
export async function examineRunningPods(reader: Reader, known: Known): Promise<Examined> {
  const { namespaces, stored, outcomes } = known
  const isSystem = createSystemTest(reader, stored)
  const running = await readRunningPods(reader, namespaces, (each) => !isSystem(each))
  const distinct = groupsOf(running.pods, getPodKey).map(([pod]) => pod)
  // The files' MutatingPolicies are applied to the Pods only if the functions run the same
  // policies. Otherwise the result would not be what the cluster creates today.
  const mutable = hasSamePolicies(reader, known)
    ? distinct.filter((pod) => findExclusion(reader, pod) === undefined)
    : []
  const mutated = await mutatePods(reader, mutable, hasOtherMutatingWebhooks(stored))
  const pods = distinct.map((pod) => mutated.next.get(pod) ?? pod)
  const sample = await chooseSample(reader, { ...running, pods })
  const survey = await surveyPods(reader, { seen: running.seen, namespaces, pods }, isSystem)
  const { checks, problems } = await askForVerdicts(reader, sample, outcomes)
  return {
    ...(await measureEnforcement(reader, known, survey)),
    checks,
    problems: [
      ...mutated.problems,
      ...problems,
      ...noteExclusions(survey, reader.commands, reader.deployment.config.exceptions?.central),
      ...(await noteUnlistedPolicies(reader, survey)),
      ...noteUnused(reader, survey, sample),
    ],
  }
}

/**
 * Gives all replicas of a workload one key. Pods without an owner are also keyed by their labels.
 */
function getPodKey({ workload, images, object }: SampledPod): string {
  return JSON.stringify([workload, images, findController(object) ? {} : labelsIn(object)])
}

function hasSamePolicies(subject: DeployedCluster, { outcomes }: Known): boolean {
  const files = describeFiles(subject)
  return !listReports(outcomes).some((each) => differsIn(each, files, 'policy-set'))
}

function hasOtherMutatingWebhooks(stored: readonly JsonObject[]): boolean {
  const webhooks = stored.filter((each) => getKind(each) === MUTATING).flatMap(getWebhooks)
  return selectForPods(webhooks.filter((each) => parseWebhookUrl(each) === undefined)).length > 0
}

async function measureEnforcement(
  reader: Reader,
  known: Known,
  survey: Survey,
): Promise<Pick<Examined, 'enforcement' | 'coverage'>> {
  const { applied, wanted, outcomes } = known
  const reports = listReports(outcomes)
  if (reports.length === 0) return { enforcement: 'unknown' }
  const isAuditMode = reports.some(({ mode }) => mode === 'audit')
  if (!hasSamePolicies(reader, known)) {
    if (isAuditMode) return { enforcement: 'audits' }
    const denies =
      !(await hasGap(reader, known, survey)) &&
      (await deniesUnsignedImage(reader, survey, createAskOptions(reader, outcomes)))
    return { enforcement: denies ? 'denies' : 'unknown' }
  }
  const isMissed = createMissTest(applied, wanted, true)
  const pods = survey.pods.map(({ pod }) => pod)
  const missed = await Promise.all(pods.map(isMissed))
  const unchecked = new Set(pods.filter((_, at) => missed[at]))
  const coverage =
    survey.seen === 'none' ? undefined : countCoverage(survey, unchecked, isAuditMode)
  const found = isAuditMode ? 'audits' : getEnforcement(reader, survey, coverage)
  const isDoubtful = found === 'denies' && (await hasGap(reader, known, survey))
  return { enforcement: isDoubtful ? 'unknown' : found, ...(coverage && { coverage }) }
}

/** True if the applied webhooks leave a namespace or a running Pod open that the files would protect. */
async function hasGap(subject: DeployedCluster, known: Known, { pods }: Survey): Promise<boolean> {
  const { applied, wanted, namespaces } = known
  const { platform, webhooks } = subject.cluster
  // Selector terms that a platform has added are not drift, and are reported separately.
  const own = applied.map((each) => getContent(each, { platform, wanted }))
  const isMissed = createMissTest(own, wanted, hasSamePolicies(subject, known))
  const labels = chooseLabels(webhooks?.objectSelector ?? {})
  const tried = [
    ...pods.map(({ pod }) => pod),
    ...namespaces.map((namespace) => ({
      namespace,
      object: createDryRunPod(namespace.name, labels),
    })),
  ]
  return (await Promise.all(tried.map(isMissed))).includes(true)
}
