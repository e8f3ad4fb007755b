import { compile } from '#shared/cel/compile/compile.ts'
import { createEnvironment, type Environment } from '#shared/cel/compile/environment.ts'
import { kyvernoLibrary } from '#shared/cel/library/extended.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import { plan } from '#shared/cel/run/plan/profile.ts'
import { isRecord } from '#shared/json.ts'
import { quoted } from '../../../expression.ts'

let environment: Environment | undefined

/**
 * Evaluates CEL that has no variables, so that the same code can translate a test of a constant and
 * a test of a field. Returns undefined if the CEL has variables or ends in an error.
 */
export function evaluateConstant(cel: string): unknown {
  environment ??= createEnvironment({ profile: 'kyverno', variables: {} })
  const compiled = compile(cel, environment)
  if (!compiled.ok) return undefined
  const planned = plan(compiled.checked, {
    profile: 'kyverno',
    implementations: kyvernoLibrary,
    regex: { compile: compileRegex },
  })
  const result = planned.ok ? planned.program.evaluate({}) : undefined
  return result?.kind === 'value' ? result.value : undefined
}

/** A JSON value in CEL. */
export function toLiteral(value: unknown): string {
  if (typeof value === 'string') return quoted(value)
  if (Array.isArray(value)) return `[${value.map(toLiteral).join(', ')}]`
  if (!isRecord(value)) return String(value)
  const entries = Object.entries(value).map(([key, each]) => `${quoted(key)}: ${toLiteral(each)}`)
  return `{${entries.join(', ')}}`
}
