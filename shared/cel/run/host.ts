import type { JsonValue } from '../../json.ts'
import { CelError, type CelResult } from '../values.ts'
import type { Frame } from './frame.ts'

/** Calls the host. A pending answer yields an error value and marks the run as pending. */
export function callHost(frame: Frame, name: string, args: readonly JsonValue[]): CelResult {
  const { host } = frame.options
  if (host === undefined) return new CelError(`${name}: no host answers here`)
  const answer = host({ name, args })
  if (answer.kind === 'value') return answer.value
  if (answer.kind === 'error') return new CelError(answer.message, { kind: 'host', answer })
  frame.pending = true
  return new CelError(`${name}: the answer is pending`)
}
