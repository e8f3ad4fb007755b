import type { AdmissionError } from '../errors.ts'

/** The host's answer to a call that failed. */
export interface HostError {
  kind: 'error'
  message: string
  /** The errors that the message reports. */
  causes?: readonly AdmissionError[]
}

/**
 * What went wrong in an evaluation, for the errors that some caller treats in a way of its own. Only
 * `host` and `worded` can hold a value that the expression has read.
 */
export type CelFault =
  /** A map or an object lacks the key that was read. */
  | { kind: 'missing-key' }
  /** No overload takes the arguments. `name` is the function, where cel-go names it. */
  | { kind: 'overload'; name?: string | undefined }
  /** A string is no valid value of this type. */
  | { kind: 'conversion'; type: 'Duration' | 'Timestamp' }
  /** A comprehension with this many variables cannot iterate over a value of this type. */
  | { kind: 'range'; type: string; variables: 1 | 2 }
  /** The budget that a group of expressions shares is spent. */
  | { kind: 'budget' }
  /** A policy variable was read that could not be compiled. */
  | { kind: 'uncompiled' }
  /** The host answered a call with an error. */
  | { kind: 'host'; answer: HostError }
  /** The model of the API server has put the error in that server's words. */
  | { kind: 'worded'; message: string; plain: string }
  /** The error reports other errors, such as that of a variable. */
  | { kind: 'nested'; causes: readonly CelFault[] }

/** An error, or a result made of one. */
export interface Faulted {
  fault?: CelFault | undefined
}

/** Wraps the error of a failed external call as a CEL fault. */
export function toHostFault(error: AdmissionError): CelFault {
  return { kind: 'host', answer: { kind: 'error', message: error.message, causes: [error] } }
}

/** Returns the fault of an error that reports these errors. */
export function nestFaults(errors: readonly Faulted[]): CelFault | undefined {
  const causes = errors.flatMap(({ fault }) => fault ?? [])
  return causes.length === 0 ? undefined : { kind: 'nested', causes }
}

/** True if the fault, or one that is nested in it, is of this kind. */
export function hasFault(fault: CelFault | undefined, kind: CelFault['kind']): boolean {
  return fault?.kind === 'nested'
    ? fault.causes.some((cause) => hasFault(cause, kind))
    : fault?.kind === kind
}

/** The errors of the host that a fault reports, the nested ones too. */
export function listHostErrors(fault: CelFault | undefined): HostError[] {
  if (fault?.kind === 'nested') return fault.causes.flatMap(listHostErrors)
  return fault?.kind === 'host' ? [fault.answer] : []
}

/** Exchanges the API server's words for the plain ones, in a text that quotes the fault's errors. */
export function withPlainWords(text: string, fault: CelFault | undefined): string {
  if (fault?.kind === 'nested') return fault.causes.reduce(withPlainWords, text)
  return fault?.kind === 'worded' ? text.replace(fault.message, () => fault.plain) : text
}
