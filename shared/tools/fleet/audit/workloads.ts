import type { Owner } from '../../../admission/owner.ts'
import { compareTexts } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import type { PodVerdict } from './evaluate-pod.ts'
import { getOwnerKey } from './owners.ts'
import { toRunningImages } from './replay.ts'
import type { AuditedWorkload, AuditFinding, RunningImage } from './report.ts'

/** A Pod after it was evaluated. Pods that are alike share their images and verdict. */
export interface EvaluatedPod {
  name: string
  namespace: string
  /** The top owner. */
  owner: Owner
  images: readonly RunningImage[]
  verdict: PodVerdict
}

/** Groups Pods by top owner, in the order of namespace, kind and name. */
export function groupByOwner(pods: readonly EvaluatedPod[]): AuditedWorkload[] {
  const groups = grouped(pods, ({ namespace, owner }) => getKey(namespace, owner))
  return [...groups]
    .sort(([a], [b]) => compareTexts(a, b))
    .map(([, own]) => {
      const [{ namespace, owner }] = own
      const byVerdict = grouped(own, ({ verdict }) => verdict)
      const findings = mergeFindings(byVerdict)
      const passed = new Set([...byVerdict.keys()].flatMap((verdict) => verdict.passed))
      for (const { policy = '' } of findings) passed.delete(policy)
      return {
        apiVersion: owner.apiVersion,
        kind: owner.kind,
        namespace,
        name: owner.name,
        uid: owner.uid,
        pods: listNames(own),
        images: toRunningImages([...byVerdict.values()].flatMap(([first]) => first.images)),
        passed: [...passed].sort(),
        findings,
      }
    })
}

/** Merges the equal findings of different Pods. */
function mergeFindings(
  byVerdict: ReadonlyMap<PodVerdict, readonly EvaluatedPod[]>,
): AuditFinding[] {
  const all = [...byVerdict].flatMap(([{ findings }, pods]) =>
    findings.map((finding) => ({ finding, pods })),
  )
  return [...grouped(all, ({ finding }) => JSON.stringify(finding))]
    .sort(([a], [b]) => compareTexts(a, b))
    .map(([, same]) => ({ ...same[0].finding, pods: listNames(same.flatMap(({ pods }) => pods)) }))
}

function listNames(pods: readonly EvaluatedPod[]): string[] {
  return [...new Set(pods.map(({ name }) => name))].sort()
}

/** The workloads of a cluster, to which results about other objects than Pods are added. */
export class WorkloadIndex {
  readonly #all: Map<string, AuditedWorkload>

  constructor(workloads: readonly AuditedWorkload[]) {
    this.#all = new Map(workloads.map((each) => [getKey(each.namespace, each), each]))
  }

  has(namespace: string, owner: Owner): boolean {
    return this.#all.has(this.#findKey(namespace, owner))
  }

  /** Changes the owner's workload. If the owner is new, it starts as a workload without Pods. */
  update(
    namespace: string,
    owner: Owner,
    change: (before: AuditedWorkload) => AuditedWorkload,
  ): void {
    const key = this.#findKey(namespace, owner)
    const empty = { ...owner, namespace, pods: [], images: [], passed: [], findings: [] }
    this.#all.set(key, change({ ...(this.#all.get(key) ?? empty), uid: owner.uid }))
  }

  toList(): AuditedWorkload[] {
    return [...this.#all].sort(([a], [b]) => compareTexts(a, b)).map(([, workload]) => workload)
  }

  /**
   * Finds the owner's key, with its uid or else without. A Deployment that was inferred from a dump
   * of Pods has no uid.
   */
  #findKey(namespace: string, owner: Owner): string {
    const [key, withoutUid] = [getKey(namespace, owner), getOwnerKey(namespace, owner)]
    return !this.#all.has(key) && this.#all.has(withoutUid) ? withoutUid : key
  }
}

function getKey(namespace: string, owner: Owner): string {
  return `${getOwnerKey(namespace, owner)}${owner.uid ?? ''}`
}
