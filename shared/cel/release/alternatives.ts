import type { Node } from '../ast.ts'
import { isAlternative } from '../run/call.ts'
import type { Step } from '../run/frame.ts'
import { type PlanNode, stepOf } from '../run/plan/node.ts'
import { Planner } from '../run/plan/planner.ts'
import { Optional } from '../values.ts'

/**
 * Plans with the semantics up to Kubernetes 1.36: `or` and `orValue` pass on a value that is not an
 * optional, so `object.spec.replicas.orValue(1)` works as long as the field is set.
 */
export class LenientPlanner extends Planner {
  override plan(node: Node): PlanNode {
    if (node.k !== 'call' || !isAlternative(node.fn)) return super.plan(node)
    const {
      fn,
      target,
      args: [fallback],
    } = node
    if (target === undefined || fallback === undefined) return super.plan(node)
    const left = stepOf(this.plan(target), this.presenceCost)
    const right = stepOf(this.plan(fallback), this.presenceCost)
    const step: Step = (frame) => {
      const value = left(frame)
      if (!(value instanceof Optional)) return value
      if (value.value === undefined) return right(frame)
      return fn === 'orValue' ? value.value : value
    }
    return { kind: 'step', step }
  }
}
