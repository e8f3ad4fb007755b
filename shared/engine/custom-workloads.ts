import type { AdmissionRequest } from '../admission/types.ts'
import { equals } from '../cel/run/equality.ts'
import { getPinScopeOf } from '../policy/pin-scope.ts'
import { findPodTemplates, toPodRequest, type WorkloadParts } from '../policy/pod-templates.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { policyId } from '../policy/types.ts'
import { applyPolicies } from './apply-policies.ts'
import { isOnlyOutage } from './failures/causes.ts'
import { type Finding, finding } from './finding.ts'
import type { EngineRun } from './instance.ts'
import { listReported } from './reported.ts'
import type { EngineCall } from './types.ts'

/** Pod templates of one workload. Each costs as much as a Pod, and real workloads have a handful. */
const MAX_POD_TEMPLATES = 64

/** A custom workload as the Pods of its templates. */
export interface CustomWorkload {
  /**
   * The call with which the Pods are evaluated. It selects the policies whose autogen names the
   * workload.
   */
  call: EngineCall
  /** By the path of their template. */
  pods: ReadonlyMap<string, AdmissionRequest>
  /** The errors of those policies if the workload cannot be evaluated. `pods` is then empty. */
  refused: readonly Finding[]
}

/**
 * Takes a request apart as Kyverno's autogen does. Undefined if no policy applies to its templates.
 * Unlike in Kyverno, a workload that describes no Pod, such as a Rollout with `workloadRef`, is no
 * error: the same policies evaluate its Pods.
 */
export async function readCustomWorkload(
  view: RequestView,
  run: EngineRun,
): Promise<CustomWorkload | undefined> {
  const { request } = view
  // Where the tags of a workload stay as written, they are verified as if they were pinned.
  const pin = getPinScopeOf(request.object, run.call.pin) === 'workloads' ? 'workloads' : 'nothing'
  const call: EngineCall = { ...run.call, workload: request, pin }
  const policies = await run.instance.select(request, call)
  if (policies.length === 0) return undefined
  const isDelete = request.operation === 'DELETE'
  const before = findPodTemplates(request.oldObject)
  const parts = isDelete ? before : findPodTemplates(request.object)
  const reason = whyUnreadable(parts, request)
  if (reason === undefined) {
    const pods = [...parts.templates].map(([path, template]) => {
      const old = before.templates.get(path)
      return [path, toPodRequest(request, isDelete ? undefined : template, old)] as const
    })
    return { call, pods: new Map(pods), refused: [] }
  }
  // A workload that is older than the policy must still be able to lose its finalizers.
  const list = ({ templates, unread }: WorkloadParts) => [...templates, ...unread]
  const isSame = equals(list(before), list(parts))
  if (request.operation === 'UPDATE' && isSame && !call.forCommand?.evaluatesEveryUpdate)
    return undefined
  const refused = await refuse(policies, view, run, reason)
  return { call, pods: new Map(), refused }
}

/** Kyverno's words for where in a custom workload a policy failed. */
export function atTemplate(message: string, path: string): string {
  return `${message} (pod template at ${path})`
}

type EvaluatePod = (pod: RequestView, run: EngineRun) => Promise<readonly Finding[]>

/**
 * Evaluates each Pod template of a custom workload as a Pod, with the policies as written. A policy
 * gets one finding, that of its first template that fails.
 */
export async function evaluateCustomWorkload(
  view: RequestView,
  run: EngineRun,
  evaluatePod: EvaluatePod,
): Promise<Finding[]> {
  // A stale webhook gets the policies of every kind.
  const scopes = run.call.stale ? (['ivpol', 'vpol'] as const) : [run.call.scope]
  const findings = scopes.map((scope) =>
    evaluateInScope(view, { ...run, call: { ...run.call, scope } }, evaluatePod),
  )
  return (await Promise.all(findings)).flat()
}

async function evaluateInScope(
  view: RequestView,
  run: EngineRun,
  evaluatePod: EvaluatePod,
): Promise<Finding[]> {
  const workload = await readCustomWorkload(view, run)
  if (workload === undefined) return []
  const { call, pods, refused } = workload
  const byTemplate = await Promise.all(
    [...pods].map(async ([path, pod]) => {
      const findings = await evaluatePod(createView(pod, view), { ...run, call })
      return findings.map((each) => (isBad(each) ? placeFinding(each, path) : each))
    }),
  )
  const all = [...refused, ...byTemplate.flat()]
  return [...new Set(all.map(({ prepared }) => policyId(prepared.policy)))].flatMap((id) =>
    combine(all.filter(({ prepared }) => policyId(prepared.policy) === id)),
  )
}

function placeFinding(found: Finding, path: string): Finding {
  const { status, message, summary } = found
  // A denial shows an error's summary instead of its message, so the summary needs the path too.
  const placed = status === 'error' && summary ? atTemplate(summary, path) : summary
  return { ...found, message: atTemplate(message, path), summary: placed }
}

/** Why the workload cannot be evaluated by its templates; undefined when it can. */
function whyUnreadable(
  { templates, unread }: WorkloadParts,
  { kind }: AdmissionRequest,
): string | undefined {
  const workload = `${kind.group}/${kind.version}/${kind.kind}`
  if (templates.size > MAX_POD_TEMPLATES)
    return `${workload} has ${templates.size} pod templates; the limit is ${MAX_POD_TEMPLATES}`
  const [path] = unread.keys()
  if (path === undefined) return undefined
  return `extraction mode: no pod template found in ${workload} for ${path}: write a template below spec in which every container has a name and an image, or ask for this kind to be removed from the policy's autogen, so that only its Pods are evaluated`
}

/** An error for each policy that selects the namespace. Conditions are about Pods, so none runs. */
async function refuse(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
  reason: string,
): Promise<Finding[]> {
  const bare = policies.map(({ exceptions, ...rest }) => ({ ...rest, matchConditions: [] }))
  const applied = await applyPolicies(bare, view, run)
  const errors = applied.policies.map((prepared) => finding(prepared, 'error', reason))
  return [...listReported([...applied.findings, ...errors], view, run.call)]
}

/**
 * Combines the findings of all templates into the most severe one, so that a template that is
 * excused, exempt or affected by an outage never hides the failure of another.
 */
function combine(findings: readonly Finding[]): Finding[] {
  const deciding =
    findings.find((each) => isBad(each) && !each.excuse && !isOnlyOutage(each)) ??
    findings.find((each) => isBad(each) && !each.excuse) ??
    findings.find(isBad) ??
    findings.find(({ failedOpen }) => failedOpen) ??
    findings.findLast(({ exempt }) => !exempt) ??
    findings[0]
  if (deciding === undefined) return []
  const exceptions = [...new Set(findings.flatMap((each) => each.exceptions ?? []))].sort()
  return [
    {
      ...deciding,
      images: [...new Set(findings.flatMap(({ images }) => images))],
      learned: findings.flatMap(({ learned = [] }) => learned),
      ...(exceptions.length > 0 && { exceptions }),
    },
  ]
}

function isBad({ status }: Finding): boolean {
  return status === 'fail' || status === 'error'
}
