import pLimit from 'p-limit'
import { objectAt } from '../../../json/fields.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { listPlacedImages } from '../../pod-images.ts'
import type { Contents } from './contents.ts'
import { EXCLUDED_BY_LABELS, type Exclusion, OBJECT_EXCLUDED_BY_LABELS } from './coverage.ts'
import type { NextImages } from './digests/needed.ts'
import { CONCURRENT_PODS, type PodVerdict } from './evaluate-pod.ts'
import type { StoredObject } from './objects/stored.ts'
import type { EvaluatedObject } from './objects/workloads.ts'
import { getOwnerKey } from './owners.ts'
import {
  validateNextPod,
  validateReplacedPod,
  validateRunningPod,
  validatesImageNames,
} from './pinning/validating.ts'
import { isAboutToBePinned } from './pinning/workloads.ts'
import type { ListedPod, PodGroup } from './pod-groups.ts'
import type { AuditRun } from './run.ts'
import { separateInjected } from './templates/finished.ts'
import type { Template } from './templates/list.ts'
import { createPodMutator } from './templates/mutations.ts'
import { mayTellPodsApart } from './templates/owned-plan.ts'
import { createPodMaker, isShownBySample, type NextPod } from './templates/pods.ts'
import type { EvaluatedTemplate } from './templates/workloads.ts'
import type { EvaluatedPod } from './workloads.ts'

/** How many templates are processed at once: enough to keep the evaluation of their Pods busy. */
const CONCURRENT_TEMPLATES = 8 * CONCURRENT_PODS

/** `verdict` is that of the image policies, and `validated` that of the ValidatingPolicies. */
export async function evaluatePod(
  pod: Pick<ListedPod, 'namespace' | 'group' | 'isSelected' | 'stored'>,
  { isWhatIf, findExclusion, evaluateGroup, evaluateReviewed, evaluateObject }: AuditRun,
  validate = evaluateObject,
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
    validated: stored && (await validate(stored)),
  }
}

/** A break-glass label is temporary, so a what-if has to know what will be denied without it. */
export function isEvaluatedAnyway({ isBreakGlass }: Exclusion, isWhatIf: boolean): boolean {
  return isWhatIf && isBreakGlass === true
}

export function evaluatePods(
  { pods, templates, findTopOwner }: Contents,
  run: AuditRun,
): Promise<
  (EvaluatedPod &
    Pick<ListedPod, 'group' | 'blocked' | 'isSelected'> & { validated: PodVerdict | undefined })[]
> {
  const readsNames = validatesImageNames(run.shared)
  const withTemplates = new Set(
    templates.map(({ namespace, owner }) => getOwnerKey(namespace, owner)),
  )
  return Promise.all(
    pods.map(async (pod) => {
      const { name, namespace, group, blocked, isSelected } = pod
      const owner = findTopOwner(pod)
      const validate = (stored: StoredObject) => {
        if (group.first.isTemplate) return validateNextPod(stored, {}, run)
        if (!pod.isReplaced) return validateRunningPod(stored, group, run)
        const hasTemplate = withTemplates.has(getOwnerKey(namespace, owner))
        return validateReplacedPod(stored, { group, hasTemplate }, run)
      }
      const verdicts = await evaluatePod(pod, run, readsNames ? validate : undefined)
      await run.ports.onProgress?.('evaluated', 1)
      return {
        name,
        namespace,
        owner,
        group,
        blocked,
        isSelected,
        images: group.images,
        ...verdicts,
      }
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
): Promise<(EvaluatedTemplate & NextImages & { isShown?: true; next?: NextPod['objects'] })[]> {
  const mutate = createPodMutator(run.shared.mutations, run.shared, {
    ...run.ports,
    native: run.native,
  })
  const makePod = createPodMaker(run.shared)
  const selector = run.cluster.webhooks?.objectSelector ?? {}
  const readsNames = validatesImageNames(run.shared)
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
      isAboutToBePinned(template, run.shared),
    )
    const isSelected = sample?.isSelected ?? matchesLabels(selector, labels)
    const validate = (next: StoredObject) => {
      const running = objectAt(sample?.stored?.request.object)
      return validateNextPod(
        next,
        { running, own: listPlacedImages(objects.pod), hasPinnedTemplate: group.hasPinnedTemplate },
        run,
      )
    }
    const pod = await evaluatePod(
      { namespace, group, isSelected, stored },
      run,
      readsNames ? validate : undefined,
    )
    const validated = pod.validated ? [{ kind: 'Pod', verdict: pod.validated }] : []
    if (mutated && isSelected) validated.unshift({ kind: 'Pod', verdict: mutated })
    if (owned && !isSampleEnough) validated.push(...(await evaluateOwned(owned, run)))
    return {
      template,
      validated,
      next: objects,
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

export function evaluateObjects(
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

function exclude(
  { images }: Pick<PodGroup, 'images'>,
  exclusion: Exclusion,
  isWhatIf: boolean,
  evaluated: PodVerdict = { passed: [], findings: [], evidence: [] },
): PodVerdict {
  const finding = { ...exclusion, images, reasons: [], ...(isWhatIf && { isNew: false }) }
  return { ...evaluated, findings: [finding, ...evaluated.findings] }
}
