import { utf8 } from '../../bytes.ts'
import { goJsonInOrder, type JsonObject } from '../../json.ts'
import { MAX_POLICY_ANNOTATION_BYTES } from '../../limits/api-server.ts'
import type { ChainContext } from '../context.ts'
import type { PolicyBinding } from './bind.ts'
import type { PolicyFailure } from './validate.ts'

/** Failed validations in the annotation of the action Audit; the API server's limit. */
const MAX_AUDITED_FAILURES = 50

const FAILURE_KEY = 'validation.policy.admission.k8s.io/validation_failure'
/** Earlier releases note only the first failure of a request. */
const LISTS_FAILURES_SINCE = 37

/** Collects what the ValidatingAdmissionPolicies of one request write to the audit log. */
export class PolicyAudit {
  readonly #values = new Map<string, Set<string>>()
  readonly #failures: JsonObject[] = []

  /** Each binding and parameter object can add a value to the same key. */
  addValue(key: string, value: string): void {
    this.#values.set(key, (this.#values.get(key) ?? new Set<string>()).add(cut(value)))
  }

  addFailure({ message, index }: PolicyFailure, binding: PolicyBinding): void {
    this.#failures.push({
      message,
      policy: binding.policyName,
      binding: binding.name,
      expressionIndex: index,
      validationActions: [...binding.validationActions],
    })
  }

  publish(context: ChainContext): void {
    for (const [key, values] of this.#values) context.annotate(key, [...values].join(', '))
    if (this.#failures.length === 0) return
    const count = context.cluster.minor >= LISTS_FAILURES_SINCE ? MAX_AUDITED_FAILURES : 1
    context.annotate(FAILURE_KEY, goJsonInOrder(this.#failures.slice(0, count)))
  }
}

/** The cut may split a character, which then shows as U+FFFD. */
function cut(value: string): string {
  const bytes = utf8(value)
  if (bytes.length <= MAX_POLICY_ANNOTATION_BYTES) return value
  return new TextDecoder().decode(bytes.subarray(0, MAX_POLICY_ANNOTATION_BYTES))
}
