import pLimit from 'p-limit'
import { AdmissionError } from '../../../errors.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { withOwnListeners } from '../../../timeout.ts'
import type { NativeAdmission } from '../native/admission.ts'
import type { AttestorTally } from './attestors.ts'
import type { Contents } from './contents.ts'
import { EXCLUDED_BY_LABELS, type Exclusion, OBJECT_EXCLUDED_BY_LABELS } from './coverage.ts'
import { checkDigests, type DigestPorts } from './digests/check.ts'
import { addDigests } from './digests/findings.ts'
import type { NextImages } from './digests/needed.ts'
import { CONCURRENT_PODS, createPodEvaluator, type PodVerdict } from './evaluate-pod.ts'
import {
  getNativeMutations,
  type Listing,
  type ListingOptions,
  refuseIfNothingAudited,
  toRunPorts,
} from './listing.ts'
import { warnOfMappedPods } from './mapped-pods.ts'
import { dropNeedlessSkips } from './needless-skips.ts'
import { createObjectEvaluator } from './objects/evaluate.ts'
import type { StoredObject } from './objects/stored.ts'
import { addObjects, type EvaluatedObject } from './objects/workloads.ts'
import { warnOfOperators } from './operators.ts'
import type { SharedPlan } from './plans.ts'
import type { ListedPod, PodGroup } from './pod-groups.ts'
import { type AuditedCluster, type AuditPlan, whySkipped } from './policies.ts'
import { countCoverage, listUnusedPolicies } from './policy-coverage.ts'
import type { ClusterAudit, ImageCoverage } from './report.ts'
import { separateInjected } from './templates/finished.ts'
import type { Template } from './templates/list.ts'
import { createPodMutator } from './templates/mutations.ts'
import { mayTellPodsApart } from './templates/owned-plan.ts'
import { createPodMaker, isShownBySample, type NextPod } from './templates/pods.ts'
import { UNKNOWN_REVISION } from './templates/revisions.ts'
import { addTemplates, type EvaluatedTemplate } from './templates/workloads.ts'
import { addWarnings, type OwnedWarning } from './warnings.ts'
import { markNew } from './what-if.ts'
import { type EvaluatedPod, groupByOwner } from './workloads.ts'

/** How many templates are processed at once: enough to keep the evaluation of their Pods busy. */
const CONCURRENT_TEMPLATES = 8 * CONCURRENT_PODS

export interface ClusterOptions extends DigestPorts, ListingOptions {
  tally: AttestorTally
}

/** Audits one cluster. Throws if all of its policies are left out, or the signal aborts. */
export async function auditCluster(
  listing: Listing,
  options: ClusterOptions,
): Promise<ClusterAudit> {
  const { cluster, shared, contents } = listing
  refuseIfNothingAudited(shared)
  const run = await startRun(listing, options)
  const pods = await evaluatePods(contents, run)
  const objects = contents.objects && (await evaluateObjects(contents.objects, run))
  const next = await evaluateTemplates(contents.templates, run)
  const templates = next.filter(({ isShown }) => !isShown)
  const warnings = await (run.isWhatIf ? warnOfOperators : warnOfMappedPods)(listing, run.ports)
  if (run.ports.signal.aborted)
    throw new AdmissionError('DEADLINE_EXCEEDED', 'the audit did not finish in time')
  const validated = pods.flatMap((pod) =>
    pod.validated ? [{ ...pod, verdict: pod.validated }] : [],
  )
  const running = groupByOwner(pods)
  const stored = objects ? addObjects(running, validated, objects) : running
  const workloads = addWarnings(addTemplates(stored, templates), [
    ...warnings,
    ...warnOfUnknownRevisions(contents, run),
  ])
  const digests = await checkDigests({ pods, templates: next }, shared.plan, run.ports)
  const { unlisted, notInDump } = contents
  const ofTemplates = templates.flatMap((each) => [each, ...each.validated])
  const unusedPolicies = listUnusedPolicies(
    [shared.plan, shared.objects.plan].flatMap(listPolicies),
    [...pods, ...validated, ...(objects ?? []), ...ofTemplates].map(({ verdict }) => verdict),
    unlisted,
  )
  return {
    name: cluster.name,
    pods: pods.length,
    workloads: addDigests(workloads, digests, run.isWhatIf),
    ...(objects && { objects: objects.length }),
    ...((objects || unlisted.length > 0) && { unlisted }),
    ...(notInDump.length > 0 && { notInDump }),
    ...(shared.plan.policies.size > 0 && { coverage: getCoverage(pods, run) }),
    ...(unusedPolicies.length > 0 && { unusedPolicies }),
  }
}

function warnOfUnknownRevisions({ unknownRevisions }: Contents, run: AuditRun): OwnedWarning[] {
  return unknownRevisions.flatMap((each) => {
    const exclusion = run.findExclusion(each.namespace)
    const isCovered = !exclusion || isEvaluatedAnyway(exclusion, run.isWhatIf)
    return isCovered ? { ...each, warning: UNKNOWN_REVISION } : []
  })
}

function listPolicies({ policies }: AuditPlan) {
  return [...policies.values()].map(({ policy }) => policy)
}

/**
 * Counts the covered images. A what-if counts a Deny policy as denying even if the cluster is in
 * audit mode.
 */
function getCoverage(
  pods: readonly EvaluatedPod[],
  { cluster, shared: { plan }, isWhatIf }: AuditRun,
): ImageCoverage {
  const denies = (key: string) =>
    (isWhatIf || cluster.mode !== 'audit') &&
    plan.policies.get(key)?.policy.validationActions.includes('Deny') === true
  const isPartial = listPolicies(plan).some((policy) => whySkipped(policy) !== undefined)
  return { ...countCoverage(pods, denies), ...(isPartial && { isPartial }) }
}

/** A template's Pod. `validated` is the version that the ValidatingPolicies evaluated. */
type NextObjects = NextPod['objects'] & { validated: JsonObject | undefined }

/** What the evaluations of Pods, templates and other objects share. */
export interface AuditRun {
  cluster: AuditedCluster
  shared: SharedPlan
  ports: ClusterOptions
  native: NativeAdmission | undefined
  isWhatIf: boolean
  findExclusion: (namespace: string) => Exclusion | undefined
  evaluateGroup: (group: PodGroup) => Promise<PodVerdict>
  evaluateReviewed: AuditRun['evaluateGroup'] | undefined
  evaluateObject: (object: StoredObject) => Promise<PodVerdict>
  evaluateByImages: AuditRun['evaluateObject']
}

export async function startRun(listing: Listing, options: ClusterOptions): Promise<AuditRun> {
  const { cluster, shared } = listing
  const { namespaces } = listing.contents
  const ports = toRunPorts(listing, options)
  const exclusions = new Map<string, Exclusion | undefined>()
  const findExclusion = (namespace: string) => {
    if (!exclusions.has(namespace))
      exclusions.set(namespace, namespaces.findExclusion(namespace, cluster))
    return exclusions.get(namespace)
  }
  const createEvaluator = ({ plan, current }: SharedPlan['owned']) =>
    createObjectEvaluator(plan, current, {
      ...ports,
      signal: withOwnListeners(ports.signal),
      onTurn: () => options.onProgress?.('evaluated', 0),
    })
  return {
    cluster,
    shared,
    ports,
    native: getNativeMutations(listing),
    isWhatIf: shared.current !== undefined,
    findExclusion,
    evaluateGroup: createGroupEvaluator(shared, ports),
    evaluateReviewed: await createReviewEvaluator(cluster, ports),
    evaluateObject: createEvaluator(shared.objects),
    evaluateByImages: createEvaluator(shared.owned),
  }
}

/** `verdict` is that of the image policies, and `validated` that of the ValidatingPolicies. */
async function evaluatePod(
  pod: Pick<ListedPod, 'namespace' | 'group' | 'isSelected' | 'stored'>,
  { isWhatIf, findExclusion, evaluateGroup, evaluateReviewed, evaluateObject }: AuditRun,
): Promise<{ verdict: PodVerdict; validated: PodVerdict | undefined }> {
  const { namespace, group, isSelected, stored } = pod
  const exclusion = isSelected ? findExclusion(namespace) : EXCLUDED_BY_LABELS
  if (exclusion !== undefined && !isEvaluatedAnyway(exclusion, isWhatIf)) {
    const verdict = exclude(group, exclusion, isWhatIf, await evaluateReviewed?.(group))
    return { verdict, validated: undefined }
  }
  const verdict = await evaluateGroup(group)
  return {
    verdict: exclusion ? exclude(group, exclusion, isWhatIf, verdict) : verdict,
    validated: stored && (await evaluateObject(stored)),
  }
}

/** A break-glass label is temporary, so a what-if has to know what will be denied without it. */
function isEvaluatedAnyway({ isBreakGlass }: Exclusion, isWhatIf: boolean): boolean {
  return isWhatIf && isBreakGlass === true
}

export function evaluatePods(
  { pods, findTopOwner }: Contents,
  run: AuditRun,
): Promise<(EvaluatedPod & { group: PodGroup; validated: PodVerdict | undefined })[]> {
  return Promise.all(
    pods.map(async (pod) => {
      const { name, namespace, group } = pod
      const verdicts = await evaluatePod(pod, run)
      await run.ports.onProgress?.('evaluated', 1)
      const owner = findTopOwner(pod)
      return { name, namespace, owner, group, images: group.images, ...verdicts }
    }),
  )
}

/**
 * Evaluates the Pod that each template would create. `isShown` marks a template that reuses the
 * verdict of a running Pod, because that Pod has the same images and no findings.
 */
export async function evaluateTemplates(
  templates: readonly Template[],
  run: AuditRun,
): Promise<(EvaluatedTemplate & NextImages & { isShown?: true; next?: NextObjects })[]> {
  const mutate = createPodMutator(run.shared.mutations, run.shared, {
    ...run.ports,
    native: run.native,
  })
  const makePod = createPodMaker(run.shared)
  const selector = run.cluster.webhooks?.objectSelector ?? {}
  const isSampleEnough =
    !mayTellPodsApart(run.shared.owned.plan) && run.shared.objects.plan.routes.length === 0
  return pLimit(CONCURRENT_TEMPLATES).map(templates, async (template) => {
    const { namespace, sample } = template
    if (sample && !mutate && isSampleEnough && isShownBySample(template)) {
      // Only a verdict without findings is reused, because a finding about the running Pod may not
      // apply to a new Pod.
      const { verdict } = await evaluatePod({ ...sample, stored: undefined }, run)
      if (verdict.findings.length === 0) return { template, verdict, validated: [], isShown: true }
    }
    const exclusion = run.findExclusion(namespace)
    const isCovered = !exclusion || isEvaluatedAnyway(exclusion, run.isWhatIf)
    const { group, labels, stored, owned, mutated, objects } = await makePod(
      template,
      isCovered ? mutate : undefined,
    )
    const isSelected = sample?.isSelected ?? matchesLabels(selector, labels)
    const pod = await evaluatePod({ namespace, group, isSelected, stored }, run)
    const validated = pod.validated ? [{ kind: 'Pod', verdict: pod.validated }] : []
    if (mutated && isSelected) validated.unshift({ kind: 'Pod', verdict: mutated })
    if (owned && !isSampleEnough) validated.push(...(await evaluateOwned(owned, run)))
    return {
      template,
      validated,
      next: { ...objects, validated: stored?.request.object ?? undefined },
      ...separateInjected(group.images, pod.verdict, template.finished),
    }
  })
}

/** Evaluates the ReplicaSet or Job that a controller would create, by both kinds of policy. */
async function evaluateOwned(
  owned: StoredObject,
  run: AuditRun,
): Promise<EvaluatedTemplate['validated']> {
  const { kind } = owned.self
  const validated = await evaluateObjects([owned], run)
  const verified = await evaluateObjects([owned], { ...run, evaluateObject: run.evaluateByImages })
  // Passes and skips of image policies are already reported for the Pod.
  const findings = verified
    .flatMap(({ verdict }) => verdict.findings)
    .filter(({ type }) => type === 'fail' || type === 'unknown')
  return [
    ...validated.map(({ verdict }) => ({ kind, verdict })),
    { kind, verdict: { passed: [], findings, evidence: [] } },
  ]
}

function evaluateObjects(
  objects: readonly StoredObject[],
  { cluster, isWhatIf, findExclusion, evaluateObject }: AuditRun,
): Promise<EvaluatedObject[]> {
  const selector = cluster.webhooks?.objectSelector ?? {}
  return Promise.all(
    objects.map(async (object) => {
      const { namespace, object: stored } = object.request
      const exclusion = matchesLabels(selector, labelsIn(stored ?? {}))
        ? namespace && findExclusion(namespace)
        : OBJECT_EXCLUDED_BY_LABELS
      if (!exclusion) return { object, verdict: await evaluateObject(object) }
      const evaluated = isEvaluatedAnyway(exclusion, isWhatIf)
        ? await evaluateObject(object)
        : undefined
      return { object, verdict: exclude({ images: [] }, exclusion, isWhatIf, evaluated) }
    }),
  )
}

/** Returns a function that evaluates each group once. */
function createGroupEvaluator({ plan, current, share }: SharedPlan, options: ClusterOptions) {
  const evaluate = dropNeedlessSkips(plan, (each) => createPodEvaluator(each, options))
  const before = current && { plan: current, evaluate: createPodEvaluator(current, options) }
  const limit = pLimit(CONCURRENT_PODS)
  const verdicts = new Map<PodGroup, Promise<PodVerdict>>()
  const evaluateOnce = async (group: PodGroup) => {
    const { first, current: now = first } = group
    await options.onProgress?.('evaluated', 0)
    const verdict = await evaluate(first, group)
    for (const each of verdict.evidence) options.tally.add(each)
    if (before === undefined || verdict.findings.length === 0) return verdict
    const old = await before.evaluate(now, group)
    return markNew({ plan, verdict }, { plan: before.plan, verdict: old })
  }
  return (group: PodGroup) => {
    const verdict = verdicts.get(group) ?? share(group.key, () => limit(evaluateOnce, group))
    verdicts.set(group, verdict)
    return verdict
  }
}

/**
 * ImagePolicyWebhook has no selectors, so its policies also evaluate what the webhooks leave out.
 */
async function createReviewEvaluator({ name, reviewed }: AuditedCluster, options: ClusterOptions) {
  if (reviewed === undefined) return undefined
  const shared = await options.getPlan({ name, ...reviewed })
  // The keys of the groups are from another plan, so they mean nothing to other clusters.
  return createGroupEvaluator({ ...shared, share: (_, evaluate) => evaluate() }, options)
}

function exclude(
  { images }: Pick<PodGroup, 'images'>,
  exclusion: Exclusion,
  isWhatIf: boolean,
  evaluated: PodVerdict = { passed: [], findings: [], evidence: [] },
): PodVerdict {
  const finding = { ...exclusion, images, reasons: [], ...(isWhatIf && { isNew: false }) }
  return { ...evaluated, findings: [finding, ...evaluated.findings] }
}
