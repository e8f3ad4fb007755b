import type { EvaluateOptions } from '../cel/run/frame.ts'
import type { Host } from '../cel/types.ts'
import { CEL_POLICY_COST } from '../limits/cel.ts'
import type { PreparedPolicy } from './prepare.ts'
import type { EvaluationError } from './types.ts'
import type { Evaluator } from './written-names.ts'

/** Audit annotations are computed whether the policy passed or failed; empty text and null are left out. */
export function evaluateAnnotations(
  prepared: PreparedPolicy,
  evaluate: Evaluator,
  host: Host,
  { budget = { limit: CEL_POLICY_COST, spent: 0 }, guess }: EvaluateOptions = {},
): { status: 'pending' } | EvaluationError | { status: 'done'; values: Record<string, string> } {
  const values: Record<string, string> = {}
  for (const { key, program } of prepared.auditAnnotations) {
    const result = evaluate(program, { host, budget, guess })
    if (result.kind === 'error') {
      if (result.code === 'pending') return { status: 'pending' }
      return {
        status: 'error',
        message: `failed to evaluate auditAnnotation '${key}': ${result.message}`,
        stage: 'auditAnnotations',
        fault: result.fault,
      }
    }
    if (typeof result.value === 'string') {
      if (result.value !== '') values[key] = result.value
    } else if (result.value !== null) {
      const message = `failed to convert auditAnnotation '${key}' expression: the value is not a string`
      return { status: 'error', message, stage: 'auditAnnotations' }
    }
  }
  return { status: 'done', values }
}
