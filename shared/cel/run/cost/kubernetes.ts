import { utf8Length } from '../../code-points.ts'
import {
  type CelResult,
  type CelValue,
  getSize,
  isList,
  isMap,
  mapEntries,
  Opaque,
} from '../../values.ts'
import { extensionCost } from './extensions.ts'
import {
  byFirst,
  type CallCost,
  type Costs,
  comparisonCost,
  defaultCost,
  one,
  REGEX,
  regexMatch,
  scaled,
  size,
  TRAVERSAL,
} from './standard.ts'

const AUTHORIZER_CHECK = 350_000

/** Names of functions that cost 1 whatever they are applied to. */
const FLAT =
  'serviceAccount path group resource subresource namespace name allowed reason error errored ' +
  'masked prefixLength family isUnspecified isLoopback isLinkLocalMulticast isLinkLocalUnicast isGlobalUnicast ' +
  'format.named sign asInteger isInteger asApproximateFloat isGreaterThan isLessThan compareTo add sub major minor patch ' +
  'getScheme getHostname getHost getPort getEscapedPath getQuery'

/** Strings longer than this are measured once, however often a value holds them. */
const LONG_STRING = 1000

/**
 * The cost of a deep traversal: a tenth per byte of strings and bytes, and 1 for any other scalar.
 * `known` holds the cost of the parts seen so far. A list that holds another twice, and so on, is
 * cheap to build, and would otherwise take exponential time before any cost limit applies.
 */
export function traversalCost(value: CelResult | undefined, known?: Map<CelValue, number>): number {
  if (typeof value === 'string') return Math.floor(utf8Length(value) * TRAVERSAL)
  if (value instanceof Uint8Array) return Math.floor(value.length * TRAVERSAL)
  // The casts are safe: `isMap` is false for an error.
  if (value === undefined || !(isList(value) || isMap(value as CelValue))) return 1
  const parts = isList(value) ? value : [...mapEntries(value as { [key: string]: CelValue })].flat()
  let sum = 0
  for (const part of parts) {
    if (typeof part === 'string' ? part.length <= LONG_STRING : typeof part !== 'object') {
      sum += traversalCost(part)
      continue
    }
    known ??= new Map()
    const cost = known.get(part) ?? traversalCost(part, known)
    known.set(part, cost)
    sum += cost
  }
  return sum
}

const traversal: CallCost = (args) => traversalCost(args[0])

/** A selector has at most one requirement per two characters, and each is checked. */
const selector: CallCost = (args) => {
  const length = size(args, 1)
  return 10 + scaled(length, TRAVERSAL) + 50 * scaled(length, 0.5)
}

const join: CallCost = (_args, result) => scaled(getSize(result), 2 * TRAVERSAL)

const validate: CallCost = (args) => {
  const format = args[0]
  const pattern = format instanceof Opaque && 'maxRegexSize' in format ? format.maxRegexSize : 1
  return scaled(1 + size(args, 1), TRAVERSAL) * scaled(Number(pattern), REGEX)
}

/** The extra cost of parsing an address or CIDR argument that is passed as a string. */
const textCost = (args: readonly CelResult[]) => scaled(size(args, 1), TRAVERSAL)

const containsIp: CallCost = (args) => {
  const network = size(args, 0)
  return scaled(network + network, TRAVERSAL)
}

const containsCidr: CallCost = (args) => {
  const network = size(args, 0)
  return scaled(network + network, TRAVERSAL) + scaled(network, TRAVERSAL) + 1
}

/** Overloads that the API server's estimator prices differently from the rest of their function. */
const BY_OVERLOAD = new Map<string, CallCost>([
  ['cidr_ip', one],
  ['cidr_contains_ip_string', (args, result) => containsIp(args, result) + textCost(args)],
  ['cidr_contains_cidr_string', (args, result) => containsCidr(args, result) + textCost(args)],
])

const BY_FUNCTION = new Map<string, CallCost>([
  ...FLAT.split(' ').map((fn): [string, CallCost] => [fn, one]),
  ...'isSorted sum min max indexOf lastIndexOf includes'
    .split(' ')
    .map((fn): [string, CallCost] => [fn, traversal]),
  ...'url lowerAscii upperAscii substring trim jsonpatch.escapeKey cidr isIP isCIDR ip quantity isQuantity semver isSemver'
    .split(' ')
    .map((fn): [string, CallCost] => [fn, byFirst(TRAVERSAL)]),
  ...'replace split ip.isCanonical'
    .split(' ')
    .map((fn): [string, CallCost] => [fn, byFirst(2 * TRAVERSAL)]),
  ['check', () => AUTHORIZER_CHECK],
  ['fieldSelector', selector],
  ['labelSelector', selector],
  ['join', join],
  ['find', regexMatch],
  ['findAll', regexMatch],
  ['validate', validate],
  ['containsIP', containsIp],
  ['containsCIDR', containsCidr],
])

/** Opaque types whose equality costs 1 when they stand on the left of `==`. */
function hasFlatEquality(value: CelResult | undefined): boolean {
  return (
    value instanceof Opaque &&
    (value.type.startsWith('kubernetes.') || value.type.startsWith('net.'))
  )
}

/** Prices `a == b`. The API server's estimator never sees `a != b`, which costs the default. */
function equalityCost(a: CelResult, b: CelResult): number {
  return hasFlatEquality(a) ? 1 : comparisonCost(a, b)
}

/**
 * The API server's cost model. A call is priced by the first of these that knows it: the
 * extensions' trackers, the API server's estimator, cel-go's defaults.
 */
export const kubernetesCosts: Costs = {
  call(fn, overload) {
    const tracked = extensionCost(overload)
    if (tracked !== undefined) return tracked
    const special = overload === undefined ? undefined : BY_OVERLOAD.get(overload)
    if (special !== undefined) return special
    return BY_FUNCTION.get(fn) ?? defaultCost(overload)
  },
  equality: (fn) => (fn === '_==_' ? equalityCost : comparisonCost),
}
