import type { CelFault } from '../../cel/fault.ts'
import type { JsonValue } from '../../json.ts'
import type { InputPlace } from './source.ts'
import type { HookCall, HookReply } from './webhook-client.ts'

/** The stages of a request in the API server's order. The three mutating ones may run twice. */
export type TraceStage =
  | 'request'
  | 'mutating-plugin'
  | 'mutating-policy'
  | 'mutating-webhook'
  | 'object-validation'
  | 'validating-plugin'
  | 'validating-policy'
  | 'validating-webhook'
  | 'quota'
  | 'storage'

export type StepOutcome =
  | 'skipped'
  | 'passed'
  | 'changed'
  /** A check did not hold, under the action Warn or Audit. */
  | 'warned'
  | 'denied'
  /** An error that refuses the request. */
  | 'failed'
  /** An error that `failurePolicy: Ignore` ignores. */
  | 'ignored'
  /** A webhook that could not be called. */
  | 'unknown'

/** One value that was added (no `before`), removed (no `after`) or replaced. */
export interface ObjectChange {
  /** `spec.containers[0].image` or `metadata.labels[example.com/team]`. */
  path: string
  before?: JsonValue
  after?: JsonValue
}

export interface ExpressionTrace {
  /** In its policy or webhook: `matchConditions[0]`, `variables.images`, `validations[1]`. */
  name: string
  expression: string
  /** In CEL's notation, cut to a bounded length. */
  value?: string
  error?: string
  cost: number
  place?: InputPlace | undefined
}

export type Mismatch =
  /** No rule names the resource at all. */
  | { kind: 'resource' }
  /** Everything matches but the namespace. */
  | { kind: 'namespace' }
  /** The verified list has the Pod. */
  | { kind: 'listed' }
  /** A namespace that was not given is assumed to lack a label. `needs` says what asks for it. */
  | { kind: 'assumed-namespace'; needs: string }

/** What one plugin, policy or webhook did with the request, or why it did nothing. */
export interface TraceStep {
  stage: TraceStage
  name: string
  /** A webhook's configuration, or a policy's binding. */
  parent?: string
  /** `namespace/name` of a policy's parameter object. */
  param?: string
  place?: InputPlace | undefined
  /** The Kyverno policies that changed the object or objected to it, in a webhook of Countersign. */
  policies?: readonly { kind: string; name: string; place: InputPlace | undefined }[]
  /** Counts from 0 each time the chain starts over: after a conflict, or per object of a collection. */
  attempt: number
  /** 1 in the second pass of the mutating stages. */
  round: 0 | 1
  outcome: StepOutcome
  /** Why, in one sentence. */
  reason: string
  /** Why it was skipped, where an output treats that in a way of its own. */
  mismatch?: Mismatch | undefined
  /** Why an expression of a policy failed. Not for display. */
  fault?: CelFault | undefined
  /** Simulated time since the request began. Only calls take time. */
  startMs: number
  ms: number
  changes?: readonly ObjectChange[]
  expressions?: readonly ExpressionTrace[]
  warnings?: readonly string[]
  /** The settings of a webhook that was called, and what went over the wire. */
  call?: {
    failurePolicy: string
    timeoutSeconds: number
    /** These hold whole objects, and URLs with any token in their path: not for display. */
    exchanges: readonly { call: HookCall; reply: HookReply }[]
  }
}

/** A step as a stage reports it. The chain adds the rest. */
export type StepReport = Omit<TraceStep, 'attempt' | 'round' | 'startMs' | 'ms'> & { ms?: number }
