import { notIterable } from '../run/fold.ts'
import { noSuchOverload } from '../run/frame.ts'
import type { RunResult } from '../run/program.ts'
import type { DescribeVariable } from '../run/variables.ts'
import { typeName } from '../values.ts'

type Failure = Pick<Extract<RunResult, { kind: 'error' }>, 'message' | 'fault' | 'operands'>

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

/** Go's names for the types of scalars. */
const GO_TYPES: ReadonlyMap<string, string> = new Map([
  ['string', 'types.String'],
  ['int', 'types.Int'],
  ['uint', 'types.Uint'],
  ['double', 'types.Double'],
  ['bool', 'types.Bool'],
  ['bytes', 'types.Bytes'],
  ['null_type', 'types.Null'],
])

/** An evaluation error as the API server words it, which often tells less than the engine's own. */
export function serverWording(failure: Failure): string {
  const { message, fault } = failure
  switch (fault?.kind) {
    case 'overload':
      return fault.name ? overloadWording(failure, fault.name) : message
    case 'conversion':
      return `type conversion error from 'string' to 'google.protobuf.${fault.type}'`
    case 'range':
      return notIterable(GO_TYPES.get(fault.type) ?? fault.type, fault.variables).message
    default:
      return message
  }
}

/** The error of a policy's variable as the API server words it. */
export const serverVariableWording: DescribeVariable = (name, cause, what) =>
  `composited variable "${name}" fails to ${what}: ${cause}`

/** An evaluation error with the types that a call met: `no such overload: _>_(string, int)`. */
export function withOperandTypes({ message, operands = [] }: Failure): string {
  return operands.length === 0 ? message : `${message}(${operands.map(typeName).join(', ')})`
}

function overloadWording(failure: Failure, name: string): string {
  if (UNNAMED.has(name)) return noSuchOverload().message
  const types = OPERAND_TYPES[name]
  if (types === undefined) return withOperandTypes(failure)
  const first = typeName(failure.operands?.[0] ?? null)
  return types.includes(first) || RECEIVERS.includes(first)
    ? noSuchOverload().message
    : failure.message
}
