import type { Owner } from '../../../admission/owner.ts'
import { compareTexts } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import type { PodVerdict } from './judge.ts'
import { getOwnerKey } from './owners.ts'
import { toRunningImages } from './replay.ts'
import type { AuditedWorkload, AuditFinding, RunningImage } from './report.ts'

/** A Pod after it was judged. Pods that are alike share their images and verdict. */
export interface JudgedPod {
  name: string
  namespace: string
  /** The top owner. */
  owner: Owner
  images: readonly RunningImage[]
  verdict: PodVerdict
}

/** Groups Pods by top owner, in the order of namespace, kind and name. */
export function groupByOwner(pods: readonly JudgedPod[]): AuditedWorkload[] {
  const groups = grouped(
    pods,
    ({ namespace, owner }) => `${getOwnerKey(namespace, owner)}${owner.uid ?? ''}`,
  )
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

/** Equal findings of different Pods become one. */
function mergeFindings(byVerdict: ReadonlyMap<PodVerdict, readonly JudgedPod[]>): AuditFinding[] {
  const all = [...byVerdict].flatMap(([{ findings }, pods]) =>
    findings.map((finding) => ({ finding, pods })),
  )
  return [...grouped(all, ({ finding }) => JSON.stringify(finding))]
    .sort(([a], [b]) => compareTexts(a, b))
    .map(([, same]) => ({ ...same[0].finding, pods: listNames(same.flatMap(({ pods }) => pods)) }))
}

function listNames(pods: readonly JudgedPod[]): string[] {
  return [...new Set(pods.map(({ name }) => name))].sort()
}
