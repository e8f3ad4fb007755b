import pLimit from 'p-limit'
import { toCreation } from '../../../../admission/creation.ts'
import type { AdmissionRequest } from '../../../../admission/types.ts'
import { CRON_JOB_TEMPLATE_PATH, TEMPLATE_PATH } from '../../../../admission/workloads.ts'
import type { AppliedPolicy } from '../../../../engine/types.ts'
import { AdmissionError, toAdmissionError } from '../../../../errors.ts'
import { isPinned } from '../../../../image/pin.ts'
import { objectAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { withValue } from '../../../../policy/mutation/stored.ts'
import { getPinScopeOf } from '../../../../policy/pin-scope.ts'
import { labelsIn, matchesLabels } from '../../../../policy/selector.ts'
import { listImages } from '../../../pod-images.ts'
import type { NextImages } from '../digests/needed.ts'
import {
  CONCURRENT_PODS,
  createAuditValidate,
  POD_TIMEOUT_MS,
  type PodVerdict,
  toTemplateVerdict,
} from '../evaluate-pod.ts'
import { pinsOnlyPods } from '../followed-tags.ts'
import { dropNeedlessSkips } from '../needless-skips.ts'
import type { VariantPlan } from '../objects/plan.ts'
import { withWorkTimeout } from '../pauses.ts'
import { createWorkloadPinner } from '../pinning/workloads.ts'
import { readPod } from '../pod.ts'
import { listCalls } from '../policies.ts'
import { WORKLOAD_RESOURCES } from '../resources.ts'
import type { AuditRun } from '../run.ts'
import { TagLookup } from '../tags.ts'
import { isEvaluatedAnyway } from '../verdicts.ts'
import { markNew } from '../what-if.ts'
import { getTemplate, type Template } from './list.ts'
import { createRequestMutator } from './mutate-request.ts'

// Admission evaluates a workload too, and not only its Pods. The two verdicts differ if another
// webhook rewrites the images of Pods, or if a policy or an exception matches only one of the two.

/** What `kubectl rollout restart` writes into a template. Any change of the template has the same effect. */
const RESTARTED_AT = ['metadata', 'annotations', 'kubectl.kubernetes.io/restartedAt']

const NOTHING: PodVerdict = { passed: [], findings: [], evidence: [] }

export type Operation = 'create' | 'restart'

/** What the image policies and MutatingPolicies say about one request for a workload. */
export interface EvaluatedWorkload {
  template: Template
  operation: Operation
  verdict: PodVerdict
}

/**
 * Evaluates the creation of each manifest, and a restart of each stored workload. The ReplicaSets and
 * Jobs of a controller are left out, because nobody applies them.
 */
export async function evaluateWorkloads(
  templates: readonly NextImages[],
  run: AuditRun,
): Promise<EvaluatedWorkload[]> {
  const { shared, ports } = run
  if (shared.plan.routes.length + shared.mutations.plan.variants.length === 0) return []
  const evaluate = createComparingEvaluator(run)
  const sent = templates.filter(
    ({ template }) => template.self === template.owner && isSent(template, run),
  )
  const evaluated = await pLimit(CONCURRENT_PODS).map(sent, async ({ template, images }) => {
    await ports.onProgress?.('evaluated', 0)
    const ask = async (operation: Operation) => ({
      template,
      operation,
      verdict: await evaluate(template, operation),
    })
    if (template.self.uid === undefined) return [await ask('create')]
    const restarted = template.self.kind === 'Job' ? [] : [await ask('restart')]
    if (ports.recreatesWorkloads) return [...restarted, await ask('create')]
    const { containers = [] } = readPod(getTemplate(template.object)) ?? {}
    if (containers.every(({ image }) => images?.some((each) => each.image === image) ?? true))
      return restarted
    // Admission may excuse a restart. The next upgrade still needs an exception for a name that no
    // Pod has, so the audit must not call that exception needless.
    const { verdict, ...created } = await ask('create')
    const findings = verdict.findings.filter(({ type }) => type === 'skip')
    return [...restarted, { ...created, verdict: { ...verdict, findings } }]
  })
  return evaluated.flat()
}

function isSent({ namespace, object }: Template, { cluster, findExclusion, isWhatIf }: AuditRun) {
  const exclusion = findExclusion(namespace)
  return (
    (exclusion === undefined || isEvaluatedAnyway(exclusion, isWhatIf)) &&
    matchesLabels(cluster.webhooks?.objectSelector ?? {}, labelsIn(object))
  )
}

/** In a what-if, the function also marks the findings that the current policies do not have. */
function createComparingEvaluator(run: AuditRun) {
  const { owned, mutations } = run.shared
  const send = createEvaluator(owned.plan, mutations.plan, run)
  const evaluate = dropNeedlessSkips(
    owned.plan,
    run.ports.now,
    (plan) => (template: Template, operation: Operation) => send(template, operation, plan),
  )
  const before = owned.current &&
    mutations.current && {
      plan: withMutations(owned.current, mutations.current),
      evaluate: createEvaluator(owned.current, mutations.current, run),
    }
  const plan = withMutations(owned.plan, mutations.plan)
  return async (template: Template, operation: Operation) => {
    const verdict = await evaluate(template, operation)
    if (before === undefined || verdict.findings.length === 0) return verdict
    const old = await before.evaluate(template, operation)
    return markNew({ plan, verdict }, { plan: before.plan, verdict: old })
  }
}

function withMutations(images: VariantPlan, mutations: VariantPlan): VariantPlan {
  return { ...images, policies: new Map([...mutations.policies, ...images.policies]) }
}

/**
 * Returns the function that sends one request through both phases. It never rejects, and also takes
 * the same plan with other exceptions.
 */
function createEvaluator(own: VariantPlan, mutations: VariantPlan, { cluster, ports }: AuditRun) {
  const mutate = createRequestMutator(mutations, own.variants, ports)
  const validate = createAuditValidate(own.variants, ports)
  const pin = createWorkloadPinner(own, ports)
  // If the template keeps its tags, validate evaluates them with the digests that they would get.
  const pinning = {
    pin: 'nothing',
    hasPinWorkloads: cluster.pin === 'workloads',
    forCommand: { standsInForMutate: true },
  } as const
  const send = async (
    template: Template,
    operation: Operation,
    plan: VariantPlan,
    signal: AbortSignal,
  ) => {
    const { self, namespace, object: written } = template
    const toOwnRequest = (object: JsonObject) => toRequest(template, operation, object)
    const sent = operation === 'restart' ? restart(template, ports.now()) : written
    const { object, findings } = await mutate(sent, toOwnRequest, signal)
    const refusals = findings.filter(({ type }) => type !== 'skip')
    const pod = readPod(getTemplate(object))
    // An update without a new image is excused for what failed before, so it need not be evaluated.
    const rollsOutTags =
      pinsOnlyPods([template], cluster) && !listImages(getTemplate(object)).every(isPinned)
    if (pod === undefined || (operation === 'restart' && object === sent && !rollsOutTags))
      return { ...NOTHING, findings: refusals }
    const unpinned = toOwnRequest(object)
    const isPinning = getPinScopeOf(object, plan.pinning?.pin) === 'workloads'
    const { exceptions } = plan
    const pinned = isPinning ? await pin(unpinned, signal, exceptions && { exceptions }) : undefined
    const request = pinned?.failures.length === 0 ? pinned.request : unpinned
    const results = new Map<string, AppliedPolicy>()
    for (const call of listCalls(plan, namespace, signal)) {
      const { applied, status } = await validate(request, { ...call, ...pinning })
      if (applied === undefined) throw new AdmissionError('INTERNAL', status?.message ?? '')
      for (const each of applied()) if (!each.isExcused) results.set(each.policy, each)
    }
    const tags = new TagLookup(ports.live, signal)
    const verdict = await toTemplateVerdict(plan, results, { pod, tags }, `the ${self.kind} itself`)
    return { ...verdict, findings: [...refusals, ...verdict.findings] }
  }
  return async (template: Template, operation: Operation, plan = own): Promise<PodVerdict> => {
    try {
      return await withWorkTimeout(ports, POD_TIMEOUT_MS, 'verifying the images', (signal) =>
        send(template, operation, plan, signal),
      )
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, `auditing a ${template.self.kind}`)
      return { ...NOTHING, findings: [{ type: 'unknown', message, images: [], reasons: [] }] }
    }
  }
}

function restart({ self, object }: Template, now: number): JsonObject {
  const path = self.kind === 'CronJob' ? CRON_JOB_TEMPLATE_PATH : TEMPLATE_PATH
  return withValue(object, [...path, ...RESTARTED_AT], new Date(now).toISOString())
}

function toRequest(template: Template, operation: Operation, object: JsonObject): AdmissionRequest {
  const { self, namespace } = template
  const { kind, name } = self
  const { group = '', resource = '' } = WORKLOAD_RESOURCES.find((each) => each.kind === kind) ?? {}
  const creation = toCreation(
    { group, version: 'v1', kind },
    { group, version: 'v1', resource },
    { name, namespace, object },
  )
  if (operation === 'create') return creation
  const options = { ...objectAt(creation.options), kind: 'UpdateOptions' }
  return { ...creation, operation: 'UPDATE', oldObject: template.object, options }
}
