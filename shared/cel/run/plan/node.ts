import { type CelResult, Optional } from '../../values.ts'
import { type Attribute, attributeStep } from '../attribute.ts'
import { Frame, type Step } from '../frame.ts'

/** Thrown when a tree cannot be planned; `planWith` turns it into a failed result. */
export class PlanError {
  readonly message: string
  constructor(message: string) {
    this.message = message
  }
}

/**
 * The result of planning one node. As in cel-go, constants and attributes are kept apart from
 * finished steps, so that the parent can still fold or qualify them. `test` marks `has()`, and
 * `own` charges a conditional like any other attribute.
 */
export type PlanNode =
  | { kind: 'const'; value: CelResult }
  | { kind: 'attribute'; attribute: Attribute; test?: true; own?: 1 }
  | { kind: 'step'; step: Step }

/** Finishes a planned node as a step. `presenceCost` is the cost of `has()` itself. */
export function toStep(planned: PlanNode, presenceCost: 0 | 1): Step {
  if (planned.kind === 'step') return planned.step
  if (planned.kind === 'const') {
    const { value } = planned
    return () => value
  }
  const own = planned.own ?? (planned.attribute.root.kind === 'conditional' ? 0 : 1)
  if (planned.test !== true) return attributeStep(planned.attribute, own)
  const resolve = attributeStep(planned.attribute, own - 1 + presenceCost)
  return (frame) => {
    const value = resolve(frame)
    return value instanceof Optional ? value.value !== undefined : value
  }
}

/** Evaluates a step that reads no variables, for constant folding. */
export function getConstant(step: Step): CelResult {
  return step(new Frame({}, 0, { limit: Number.POSITIVE_INFINITY }))
}
