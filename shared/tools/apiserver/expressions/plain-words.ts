import { WRONG_TYPE } from '../../../policy/error-wording.ts'

const VARIABLE = /composited variable "(\w+)" fails to (?:compile|evaluate)/g

const TYPE_ERROR =
  /no such overload(?:: [^\s(]+(?:\([^)]*\))?)?|got '[\w.]+', expected iterable type|unsupported comprehension range type: [\w.]+/g

/**
 * Rewords the API server's message about an expression that has ended in an error, for a finding
 * that people read. The expression, which the message quotes, stays.
 */
export function toPlainWords(message: string): string {
  const start = message.indexOf("' resulted in error: ")
  if (start < 0) return message
  const cause = message.slice(start).replace(VARIABLE, 'variable $1')
  return message.slice(0, start) + cause.replace(TYPE_ERROR, WRONG_TYPE)
}
