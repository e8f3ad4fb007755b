import type { Node } from '../../../cel/ast.ts'
import { equalityStep } from '../../../cel/run/call.ts'
import { kubernetesCosts } from '../../../cel/run/cost/kubernetes.ts'
import type { Step } from '../../../cel/run/frame.ts'
import { type PlanNode, toStep } from '../../../cel/run/plan/node.ts'
import { Planner } from '../../../cel/run/plan/planner.ts'
import { CelError, type CelResult, isList, isMap } from '../../../cel/values.ts'

const MISMATCH = '== compares a map or list with another type, which only !(a != b) can do'

/**
 * Plans `==` as Kubernetes 1.37 may evaluate it: a map or list of the request cannot be compared
 * with a value of another type, except null. Any map or list but a literal counts here, although
 * the API server is lenient with those of a custom resource or of a policy's own making.
 */
export class StrictEqualityPlanner extends Planner {
  override plan(node: Node): PlanNode {
    const [first, second] = node.k === 'call' && node.fn === '_==_' ? node.args : []
    if (first === undefined || second === undefined || first.k === 'list' || first.k === 'map')
      return super.plan(node)
    const left = toStep(this.plan(first), this.presenceCost)
    const right = toStep(this.plan(second), this.presenceCost)
    const slot = this.slots++
    const kept: Step = (frame) => {
      const value = left(frame)
      frame.locals[slot] = value
      return value
    }
    const checked: Step = (frame) => {
      const value = right(frame)
      return isMismatch(frame.locals[slot] ?? null, value) ? new CelError(MISMATCH) : value
    }
    const step = equalityStep(kept, checked, false, kubernetesCosts.equality('_==_'))
    return { kind: 'step', step }
  }
}

function isMismatch(left: CelResult, right: CelResult): boolean {
  if (typeof left !== 'object' || right === null) return false
  if (left instanceof CelError || right instanceof CelError) return false
  return isList(left) ? !isList(right) : isMap(left) && !isMap(right)
}
