import type { RunResult } from '../run/program.ts'
import { typeName } from '../values.ts'

type Failure = Pick<Extract<RunResult, { kind: 'error' }>, 'message' | 'operands'>

const NO_OVERLOAD = 'no such overload'
const NUMBERS = ['int', 'uint', 'double']
/** These types handle every operator themselves, even those that they do not support. */
const RECEIVERS = ['string', 'google.protobuf.Timestamp', 'google.protobuf.Duration']
const ORDERED = [...NUMBERS, 'bool', 'bytes']

/** cel-go names an operator only if its first operand is of none of these types. */
const OPERAND_TYPES: Readonly<Record<string, readonly string[]>> = {
  '_+_': [...NUMBERS, 'bytes', 'list'],
  '_-_': NUMBERS,
  '_*_': NUMBERS,
  '_/_': NUMBERS,
  '_%_': ['int', 'uint'],
  '-_': ['int', 'double', 'bool'],
  '_<_': ORDERED,
  '_<=_': ORDERED,
  '_>_': ORDERED,
  '_>=_': ORDERED,
  size: [],
}

/** Functions that check their own arguments, and then name neither themselves nor the types. */
const UNNAMED: ReadonlySet<string> = new Set(
  '!_ @in or orValue contains startsWith endsWith matches find findAll'.split(' '),
)

const SCALAR_RANGE =
  /^(got '|unsupported comprehension range type: )(string|u?int|double|bool|bytes|null)(?:_type)?/

/** An evaluation error as the API server words it, which often tells less than the engine's own. */
export function serverWording(failure: Failure): string {
  const { message } = failure
  if (message.startsWith(`${NO_OVERLOAD}: `)) return overloadWording(failure)
  if (message.startsWith('time: invalid duration ')) return notConverted('Duration')
  if (/^cannot parse ".*" as RFC 3339$/s.test(message)) return notConverted('Timestamp')
  return message.replace(
    SCALAR_RANGE,
    (_, start: string, type: string) =>
      `${start}types.${type.charAt(0).toUpperCase()}${type.slice(1)}`,
  )
}

/** An evaluation error with the types that a call met: `no such overload: _>_(string, int)`. */
export function withOperandTypes({ message, operands = [] }: Failure): string {
  return operands.length === 0 ? message : `${message}(${operands.map(typeName).join(', ')})`
}

function overloadWording(failure: Failure): string {
  const name = failure.message.slice(`${NO_OVERLOAD}: `.length)
  if (UNNAMED.has(name)) return NO_OVERLOAD
  const types = OPERAND_TYPES[name]
  if (types === undefined) return withOperandTypes(failure)
  const first = typeName(failure.operands?.[0] ?? null)
  return types.includes(first) || RECEIVERS.includes(first) ? NO_OVERLOAD : failure.message
}

function notConverted(type: string): string {
  return `type conversion error from 'string' to 'google.protobuf.${type}'`
}
