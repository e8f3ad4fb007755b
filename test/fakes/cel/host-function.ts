import type { Frame } from '#shared/cel/run/frame.ts'
import { callHost } from '#shared/cel/run/host.ts'
import type { Guard, Implementation } from '#shared/cel/run/implementation.ts'
import { toJson } from '#shared/cel/run/to-json.ts'
import { CelError, type CelResult, type CelValue } from '#shared/cel/values.ts'
import type { JsonValue } from '#shared/json.ts'

/**
 * An Implementation that asks the host, with its arguments as plain data: opaque values as their key. An argument that has
 * no JSON form is an error. Without guards it takes any arguments the checker let through.
 *
 * @example hostFunction('verifyImageSignatures', [string, list])
 */
export function hostFunction(name: string, args?: readonly Guard[]): Implementation {
  const call = (...values: readonly (CelValue | Frame)[]): CelResult => {
    // The planner passes the arguments and, last, the frame.
    const frame = values.at(-1) as Frame
    const plain: JsonValue[] = []
    for (const value of values.slice(0, -1) as CelValue[]) {
      const json = toJson(value)
      if (json instanceof CelError) return json
      plain.push(json)
    }
    return callHost(frame, name, plain)
  }
  return { fn: name, args, call: call as (...values: never[]) => CelResult }
}
