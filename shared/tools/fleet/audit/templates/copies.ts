import pLimit from 'p-limit'
import type { Owner } from '../../../../admission/owner.ts'
import { readContainerImages } from '../../../../admission/rewritten-images.ts'
import { objectAt } from '../../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../../json.ts'
import { labelsIn, matchesLabels } from '../../../../policy/selector.ts'
import { grouped } from '../../../grouped.ts'
import { listImages, listPlacedImages, undoRewrites } from '../../../pod-images.ts'
import { needsPods } from '../../needs.ts'
import type { Contents } from '../contents.ts'
import { CONCURRENT_PODS, type PodVerdict } from '../evaluate-pod.ts'
import { PODS, readObject, type StoredObject } from '../objects/stored.ts'
import { getOwnerKey } from '../owners.ts'
import { validateNextPod, validatesImageNames } from '../pinning/validating.ts'
import { dropDebugContainers, toCreateRequest } from '../pod.ts'
import { listRestartImages } from '../restart.ts'
import type { AuditRun } from '../run.ts'
import { evaluatePod, isEvaluatedAnyway } from '../verdicts.ts'
import { listNames } from './finished.ts'
import { getTemplate, type Template } from './list.ts'
import { createLostRewriteFinder } from './lost-rewrites.ts'
import { createPodMutator, leaveUnmutated } from './mutations.ts'
import { createGrouper, type NextPod, readNewPod } from './pods.ts'
import type { EvaluatedTemplate } from './workloads.ts'

// No template has an operator's Pod or an injected sidecar. For these, the MutatingPolicies are
// applied to a copy of a Pod that exists, and the result is evaluated as a template's Pod is.

interface Copy {
  namespace: string
  owner: Owner
  /** The Pod as its creator would send it again, but with the images that were rewritten. */
  pod: JsonObject
  /** The Pod that records those rewrites, if it is another. */
  shown?: JsonObject
  /** The names of the containers that other webhooks add. Undefined if the owner has no template. */
  injected: readonly string[] | undefined
  /** The Pod does not exist yet, so no MutatingPolicy has changed it. */
  isManifest?: boolean | undefined
}

interface NextOfTemplate {
  template: Pick<Template, 'namespace' | 'owner' | 'object' | 'finished'>
  next?: NextPod['objects']
}

/** Evaluates what the MutatingPolicies make of the containers that no template has. */
export async function evaluateCopies(
  contents: Contents,
  templates: readonly NextOfTemplate[],
  run: AuditRun,
): Promise<EvaluatedTemplate[]> {
  const { shared, ports, native } = run
  const mutate =
    (shared.getMutationKey && createPodMutator(shared.mutations, shared, { ...ports, native })) ??
    leaveUnmutated
  const evaluate = createCopyEvaluator(run)
  const findLost = createLostRewriteFinder(shared.mutations)
  const copies = [...copyRunning(contents, templates), ...copyFinished(templates)].filter((each) =>
    isSent(each, run),
  )
  const evaluated = await pLimit(CONCURRENT_PODS).map(copies, async (copy) => {
    const { namespace, owner, pod: sent, injected } = copy
    await ports.onProgress?.('evaluated', 0)
    const original = undoRewrites(sent, injected, copy.shown)
    const { pod, current, verdict: mutated } = await mutate({ pod: original }, owner.kind)
    const own = listOwnImages(sent, injected)
    // The templates answer for all other changes.
    const isChanged = (each: JsonObject) =>
      injected ? listOwnImages(each, injected).join() !== own.join() : !isJsonEqual(each, sent)
    const differs = isChanged(pod) || isChanged(current.pod)
    const isKept = (image: string) =>
      listImages(original).includes(image) && listImages(current.pod).includes(image)
    const kept = copy.isManifest ? [] : own.filter(isKept)
    const findings = [...mutated.findings, ...findLost(kept, namespace)]
    if (!differs && findings.length === 0) return []
    const { verdict = NOTHING, validated } = differs ? await evaluate(copy, pod, current.pod) : {}
    const others = [{ ...mutated, findings }, ...(validated ? [validated] : [])]
    return {
      template: { self: owner, owner, namespace },
      verdict: injected ? noteInjection(verdict) : verdict,
      validated: others.map((each) => ({ kind: 'Pod', verdict: each })),
    }
  })
  return evaluated.flat()
}

const NOTHING: PodVerdict = { passed: [], findings: [], evidence: [] }

function copyRunning(
  { pods, findTopOwner }: Contents,
  templates: readonly NextOfTemplate[],
): Copy[] {
  const byOwner = grouped(templates, ({ template }) =>
    getOwnerKey(template.namespace, template.owner),
  )
  return [...grouped(pods, ({ mutable }) => mutable)].flatMap(([mutable, [first]]) => {
    if (mutable === undefined) return []
    const [{ namespace, group }, owner] = [first, findTopOwner(first)]
    const created = dropDebugContainers(mutable)
    const written = byOwner.get(getOwnerKey(namespace, owner))?.flatMap(listWrittenNames)
    const names = created.containers.map(({ name }) => name)
    const injected = written && names.filter((name) => !written.includes(name))
    if (injected?.length === 0) return []
    const pod = objectAt(toCreateRequest(created, listRestartImages(created, group)).object)
    return { namespace, owner, pod, injected, isManifest: mutable.isTemplate }
  })
}

/** The names of a template's containers, and of those that the MutatingPolicies add to its Pod. */
function listWrittenNames({ template: { object, finished }, next }: NextOfTemplate): string[] {
  return [getTemplate(object), ...(next ? [next.pod, next.current] : [])]
    .flatMap(listNames)
    .filter((name) => !finished?.injected.includes(name))
}

/** A template's Pod gets the sidecars of a finished Pod only after its own mutation. */
function copyFinished(templates: readonly NextOfTemplate[]): Copy[] {
  return templates.flatMap(({ template: { namespace, owner, finished }, next }) =>
    finished && next
      ? { namespace, owner, pod: next.pod, shown: finished.object, injected: finished.injected }
      : [],
  )
}

function isSent({ namespace, pod }: Copy, { cluster, findExclusion, isWhatIf }: AuditRun): boolean {
  const exclusion = findExclusion(namespace)
  return (
    (exclusion === undefined || isEvaluatedAnyway(exclusion, isWhatIf)) &&
    matchesLabels(cluster.webhooks?.objectSelector ?? {}, labelsIn(pod))
  )
}

/** The images that no template has. */
function listOwnImages(pod: JsonObject, injected: Copy['injected']): string[] {
  if (injected === undefined) return listImages(pod)
  const images = readContainerImages(pod)
  return injected.flatMap((name) => images.get(name) ?? [])
}

/** `now` is the Pod that the MutatingPolicies in force make. */
function createCopyEvaluator(run: AuditRun) {
  const toGroup = createGrouper(run.shared.getKey)
  const readsNames = validatesImageNames(run.shared)
  const hasRules = run.shared.objects.plan.needs.some(needsPods)
  return ({ namespace }: Copy, pod: JsonObject, now: JsonObject) => {
    const other = isJsonEqual(now, pod) ? undefined : now
    const group = toGroup(readNewPod(pod), other && readNewPod(other))
    const stored = hasRules
      ? { ...readObject(pod, PODS), ...(other && { current: readObject(other, PODS) }) }
      : undefined
    const validate = (next: StoredObject) =>
      validateNextPod(next, { own: listPlacedImages(pod) }, run)
    const next = { namespace, group, isSelected: true, stored }
    return evaluatePod(next, run, readsNames ? validate : undefined)
  }
}

/** A Pod does not record in which order the webhooks have changed it. */
function noteInjection(verdict: PodVerdict): PodVerdict {
  const remark =
    'the MutatingPolicies rewrite an injected container, unless its webhook adds it after they have run'
  const findings = verdict.findings.map((each) =>
    each.type === 'skip' ? each : { ...each, message: `${each.message}; ${remark}` },
  )
  return { ...verdict, findings }
}
