import { KIB } from './units.ts'

/** Audit annotations of one ValidatingAdmissionPolicy; the API server's limit. */
export const MAX_POLICY_ANNOTATIONS = 20

/** The `valueExpression` of an audit annotation, bytes; the API server's limit. */
export const MAX_VALUE_EXPRESSION_BYTES = 5 * KIB

/** The value of a policy's audit annotation, bytes; the API server cuts off the rest. */
export const MAX_POLICY_ANNOTATION_BYTES = 10 * KIB

/** The result of a `messageExpression`, bytes; the API server discards a longer one. */
export const MAX_POLICY_MESSAGE_BYTES = 5 * KIB

/** Failed validations in the annotation of the action Audit; the API server's limit. */
export const MAX_AUDITED_FAILURES = 50

/** An expression's value in the trace, characters: two lines of a terminal. */
export const MAX_TRACED_VALUE_CHARS = 200

/**
 * Cost of all expressions of one request. Budgets are per binding and parameter object, so only the
 * 34 seconds of a write bound their sum, and Kubernetes reckons ten million to the second.
 */
export const MAX_REQUEST_CEL_COST = 340_000_000
