import type { Origin } from '../../notes.ts'
import type { SourceSelector } from '../../terms.ts'
import type { Parent } from '../policy.ts'

/** A match condition or a variable. */
export interface Named {
  name: string
  expression: string
  comment?: string | undefined
}

export interface Validation {
  expression: string
  message?: string
  messageExpression?: string
}

/** One ValidatingPolicy to write. */
export interface ValidatingPlan {
  name: string
  /** The name before any of its words were cut off. */
  fullName?: string
  namespace: string | undefined
  /** The rule. It holds the notes that become the policy's comments. */
  origin: Origin
  rule: string
  parent: Parent
  actions: readonly ('Deny' | 'Audit' | 'Warn')[]
  failurePolicy: string | undefined
  resourceRules: readonly object[]
  namespaceSelector: SourceSelector | undefined
  matchConditions: readonly Named[]
  variables: readonly Named[]
  validations: readonly Validation[]
  auditAnnotations: readonly object[]
  /** The exceptions of the input that apply, each with its match conditions for this policy. */
  exemptions: readonly {
    origin: Origin
    expiresAt: string | undefined
    conditions: readonly Named[]
  }[]
}
