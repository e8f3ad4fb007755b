import { nestFaults } from '../cel/fault.ts'
import type { Activation, Frame } from '../cel/run/frame.ts'
import type { Program } from '../cel/run/program.ts'
import { CelError } from '../cel/values.ts'
import { MAX_ATTESTOR_TEXT_CHARS } from '../limits/signature.ts'
import { AttestorValue, type EvaluateAttestorInputs } from './image-library.ts'

/** An attestor with the programs that compute its fields; `gives` names the field in messages. */
export interface PlannedAttestor {
  name: string
  texts: readonly { gives: string; program: Program }[]
}

/**
 * The CEL values of such attestors for one evaluation, by name. An attestor's expressions run once,
 * when a function first uses it; only then is `activation` called.
 */
export function attestorValues(
  planned: readonly PlannedAttestor[],
  activation: () => Activation,
): Record<string, AttestorValue> {
  const values: Record<string, AttestorValue> = Object.create(null)
  for (const attestor of planned) {
    values[attestor.name] = new AttestorValue(attestor.name, inputsOf(attestor, activation))
  }
  return values
}

function inputsOf(attestor: PlannedAttestor, activation: () => Activation): EvaluateAttestorInputs {
  let known: { result: readonly string[] | CelError; pending: boolean } | undefined
  return (frame) => {
    known ??= evaluate(attestor, activation(), frame)
    if (known.pending) frame.pending = true
    return known.result
  }
}

/**
 * Runs every expression, so that all their host calls are queued in one pass. The first error wins.
 */
function evaluate({ name, texts }: PlannedAttestor, activation: Activation, frame: Frame) {
  const found: string[] = []
  const errors: CelError[] = []
  let pending = false
  for (const { gives, program } of texts) {
    const outcome = program.evaluateFor(frame, activation)
    pending ||= outcome.pending
    const value = outcome.kind === 'value' ? outcome.value : undefined
    const error = outcome.kind === 'error' ? outcome.message : errorOf(value)
    if (typeof value === 'string' && error === undefined) found.push(value)
    else {
      const message = `failed to convert ${gives} in compiled attestor: ${name}, error: ${error}`
      errors.push(
        new CelError(message, outcome.kind === 'error' ? nestFaults([outcome]) : undefined),
      )
    }
  }
  return { result: errors[0] ?? found, pending }
}

/**
 * An empty string is refused: it would read as an absent certificate or chain, and accept more
 * signatures than intended.
 */
function errorOf(value: unknown): string | undefined {
  if (typeof value !== 'string') return 'the value is not a string'
  if (value === '') return 'the value is empty'
  if (value.length <= MAX_ATTESTOR_TEXT_CHARS) return undefined
  return `${value.length} characters; the limit is ${MAX_ATTESTOR_TEXT_CHARS}`
}
