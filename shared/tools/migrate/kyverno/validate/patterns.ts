import { CONTAINER_LISTS } from '#shared/admission/workloads.ts'
import { isRecord } from '#shared/json.ts'
import { hasWildcard } from '../../wildcards.ts'
import { hasVariables } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, not, or } from './cel/logic.ts'
import { simplify } from './cel/shorten.ts'
import { isUntyped, TEXT } from './field-types.ts'
import { concatenate, every, hasListName, isFilled, some, someEntry } from './lists.ts'
import { canSkip, groupKeys, hasAnchor, listKeys, type PatternKey } from './pattern-keys.ts'
import { type Leaf, matchesLeaf } from './scalars.ts'
import { fitsPattern, isAlwaysQuantity } from './texts.ts'
import { throwUntranslatable } from './untranslatable.ts'
import {
  constant,
  derive,
  hasType,
  ifExpected,
  ifField,
  ifType,
  listTypes,
  NULL,
  narrow,
  type Use,
  type Value,
} from './values.ts'

/**
 * Which result of a pattern a formula tests for. A pattern passes, fails, or is skipped because of
 * an anchor. `admits` means that it passes or is skipped.
 */
export type Question = 'admits' | 'passes' | 'skips'

export interface PatternPlace {
  /** The values of the leaves that have variables, by their text. */
  leaves: ReadonlyMap<string, Leaf>
  isAnyPattern: boolean
  isInElement: boolean
  /**
   * True below a conditional or global anchor. Comparisons must be exact there, because a stricter
   * one would skip the pattern more often, and so admit more.
   */
  isCondition: boolean
  /** An error in the expression denies. */
  errorsDeny: boolean
  /** Reports a difference from Kyverno's behavior to the user. */
  note: (message: string) => void
  /** The keys from the top of the pattern, with `[]` for an item. */
  path: readonly string[]
}

/** Under a key without an anchor, the pattern `*` only requires a value that is not null. */
const ANYTHING = '*'

/**
 * Returns the formula that answers `question` for one value and one pattern. Whether a Pod is
 * admitted by
 *
 *     spec:
 *       containers:
 *         - image: "!*:latest"
 *
 * is written as
 *
 *     object.spec.containers.all(container, !container.image.endsWith(':latest'))
 */
export function matchPattern(
  value: Value,
  pattern: unknown,
  question: Question,
  place: PatternPlace,
): Formula {
  if (question === 'skips' && !canSkip(pattern)) return false
  // The alternatives of an `anyPattern` may expect different types, so no type is inferred there.
  const ifIs = place.isAnyPattern ? ifType : ifExpected
  if (isRecord(pattern))
    return ifIs(value, 'map', (map) => matchMap(map, listKeys(pattern), question, place), false)
  if (Array.isArray(pattern))
    return ifIs(value, 'list', (list) => matchList(list, pattern, question, place), false)
  return matchItems(value, pattern, place)
}

/** Matches a leaf of a pattern against each item of a list, or else against the value itself. */
function matchItems(value: Value, pattern: unknown, place: PatternPlace): Formula {
  const match = (item: Value) => matchLeaf(item, pattern, place)
  const isSingle = value.kind === 'data' && isUntyped(value.type) && !hasListName(value)
  if (!isSingle || place.isCondition)
    return ifType(
      value,
      'list',
      (list) => every(list, match),
      () => match(value),
    )
  const field = place.path.join('.').replaceAll('.[]', '[]')
  place.note(
    `the policy denies a list in ${field}, because no CustomResourceDefinition in the input gives the type of that field`,
  )
  return match(value)
}

function matchLeaf(value: Value, pattern: unknown, place: PatternPlace): Formula {
  const { leaves, isAnyPattern, isInElement, isCondition, errorsDeny, note } = place
  const leaf: Leaf = (typeof pattern === 'string' && leaves.get(pattern)) || {
    pattern: constant(pattern),
  }
  const strictness = isCondition ? undefined : { denyingResult: false, note }
  const match = (own: Value) =>
    matchesLeaf(own, { ...leaf, isDecimal: isAnyPattern, isInElement, strictness })
  if (value.kind !== 'data' || !isUntyped(value.type) || isCondition || !errorsDeny)
    return match(value)
  // A pattern such as `?*` admits every number and boolean, so one test of `string(value)` covers
  // all types. For null, lists and maps, `string` ends in an error, which denies.
  const isForAnyText =
    (['int', 'double', 'bool'] as const).every((type) => match(narrow(value, type)) === true) &&
    match(NULL) === false
  const isForName =
    !leaf.operator &&
    leaf.pattern.kind === 'data' &&
    listTypes(leaf.pattern).join() === 'string' &&
    !isAlwaysQuantity(leaf.pattern)
  const asText =
    (isForAnyText || isForName) && simplify(match(derive(value, TEXT, (cel) => `string(${cel})`)))
  return typeof asText === 'boolean' ? match(value) : asText
}

/** Only the first item of a list in a pattern counts. */
function matchList(list: Value, [first]: readonly unknown[], question: Question, at: PatternPlace) {
  if (first === undefined || Array.isArray(first))
    throwUntranslatable('an empty or nested list in a pattern')
  if (!isRecord(first)) return every(list, (item) => matchLeaf(item, first, at))
  const place = { ...at, path: [...at.path, '[]'] }
  const each = (asked: Question) => every(list, (item) => matchPattern(item, first, asked, place))
  // A list is skipped if every item is.
  const skips = () => canSkip(first) && and(isFilled(list), each('skips'))
  if (question === 'skips') return skips()
  return and(each('admits'), question === 'admits' || not(skips()))
}

/** Kyverno evaluates the anchors first, and the first of the other keys that does not pass decides. */
function matchMap(map: Value, all: readonly PatternKey[], question: Question, place: PatternPlace) {
  const keys = dropUnread(all, place)
  const ask = (key: PatternKey, asked: Question) => matchKey(map, key, asked, place)
  if (!keys.some((key) => canSkip({ [key.written]: key.pattern })))
    return (
      question !== 'skips' && and(...groupKeys(keys).map((each) => matchGroup(map, each, place)))
    )
  const conditions = keys.filter(({ anchor }) => anchor === 'condition')
  const plain = keys.filter(({ anchor }) => anchor === undefined || anchor === 'global')
  const anchors = keys.filter((key) => !conditions.includes(key) && !plain.includes(key))
  if (
    anchors.length + conditions.length > 1 &&
    anchors.some(({ pattern }) => hasAnchor(pattern, 'global'))
  )
    throwUntranslatable('a global anchor below one of several anchors')
  const isMet = and(...conditions.map((key) => ask(key, 'passes')))
  const anchorsAdmit = and(...anchors.map((key) => ask(key, 'admits')))
  const areSkipped =
    conditions.length === 0 && anchors.length > 0 && and(...anchors.map((key) => ask(key, 'skips')))
  const rest = inOrder(plain).reduceRight<Formula>((after, key) => {
    if (question === 'passes') return and(ask(key, 'passes'), after)
    if (question === 'admits') return and(ask(key, 'admits'), or(ask(key, 'skips'), after))
    return or(ask(key, 'skips'), after && and(ask(key, 'passes'), after))
  }, question !== 'skips')
  if (question === 'passes') return and(isMet, anchorsAdmit, not(areSkipped), rest)
  if (question === 'admits') return or(not(isMet), and(anchorsAdmit, or(areSkipped, rest)))
  return or(not(isMet), areSkipped, and(anchorsAdmit, rest))
}

/** Keys with an anchor at or below them come first, in the reverse order of their names. */
function inOrder(keys: readonly PatternKey[]): PatternKey[] {
  const sorted = keys.toSorted((a, b) => (a.written < b.written ? -1 : 1))
  const isFirst = ({ anchor, pattern }: PatternKey) =>
    anchor === 'global' ||
    hasAnchor(pattern, 'condition', 'global', 'equality', 'negation', 'existence')
  return [...sorted.filter(isFirst).reverse(), ...sorted.filter((key) => !isFirst(key))]
}

/** True within `labels` or `annotations` of any `metadata`. */
function isInEntries({ path }: PatternPlace): boolean {
  return /^metadata (labels|annotations)$/.test(path.slice(-2).join(' '))
}

function dropUnread(keys: readonly PatternKey[], place: PatternPlace): readonly PatternKey[] {
  if (!isInEntries(place)) return keys
  return keys.filter(({ written, pattern }) => {
    if (typeof pattern !== 'string') {
      place.note(
        `Kyverno ignores ${written}, since its pattern is not a string, and so does this policy: quote the pattern to check it`,
      )
      return false
    }
    const variable = place.leaves.get(pattern)?.pattern
    if (variable && listTypes(variable).join() !== 'string')
      throwUntranslatable('a variable for a label or an annotation that may not be a string')
    return true
  })
}

/** The lists of containers that have the same pattern are checked in one loop. */
function matchGroup(map: Value, keys: readonly PatternKey[], place: PatternPlace): Formula {
  const names = CONTAINER_LISTS.filter((name) => keys.some((key) => key.name === name))
  const [first] = keys
  const all = keys.length > 1 ? concatenate(map, names) : undefined
  const isComplete = keys.every(
    ({ anchor, name }) => anchor === 'equality' || ifField(map, name, () => true, false) === true,
  )
  if (first === undefined || all === undefined || !isComplete)
    return and(...keys.map((key) => matchKey(map, key, 'admits', place)))
  return matchPattern(all, first.pattern, 'admits', { ...place, path: [...place.path, first.name] })
}

function matchKey(map: Value, key: PatternKey, question: Question, at: PatternPlace): Formula {
  const { anchor, name, pattern } = key
  if (hasVariables(name)) throwUntranslatable('a variable in a key of a pattern')
  const isCondition = at.isCondition || anchor === 'condition' || anchor === 'global'
  const place = { ...at, isCondition, path: [...at.path, name] }
  const match = (asked: Question) => (value: Value) => matchPattern(value, pattern, asked, place)
  const read = (use: Use, ifAbsent: Formula) =>
    isInEntries(at) && hasWildcard(name)
      ? readEntries(map, key, use, ifAbsent, at)
      : ifField(map, name, use, ifAbsent)
  const isSkip = question === 'skips'
  switch (anchor) {
    case 'condition':
      return read(match('passes'), false)
    case 'global': {
      const isMet = question === 'admits' || read(match('passes'), true)
      return isSkip ? not(isMet) : isMet
    }
    case 'equality':
      return read(match(question), !isSkip)
    case 'negation':
      return !isSkip && read(() => false, true)
    case 'existence':
      return !isSkip && read((value) => matchSome(value, pattern, place), true)
    case 'addition':
      return throwUntranslatable('the anchor +()')
    default: {
      const variable = typeof pattern === 'string' ? place.leaves.get(pattern) : undefined
      const text =
        variable?.pattern.kind === 'constant' && !variable.operator
          ? variable.pattern.value
          : pattern
      if (text === ANYTHING) return !isSkip && read((value) => not(hasType(value, 'null')), false)
      return read(match(question), match(question)(NULL))
    }
  }
}

/** Each map of the pattern passes for some item of the list. */
function matchSome(value: Value, patterns: unknown, at: PatternPlace): Formula {
  if (!Array.isArray(patterns) || !patterns.every(isRecord))
    return throwUntranslatable('an existence anchor on anything but a list of maps')
  const place = { ...at, path: [...at.path, '[]'] }
  const hasAll = (list: Value) =>
    and(...patterns.map((each) => some(list, (item) => matchPattern(item, each, 'passes', place))))
  return ifType(value, 'list', hasAll, false)
}

/** Reads the labels or annotations whose keys fit a wildcard. */
function readEntries(
  map: Value,
  key: PatternKey,
  use: Use,
  ifAbsent: Formula,
  place: PatternPlace,
) {
  // Kyverno keeps the key that it found in one item for the next.
  if (place.path.includes('[]')) throwUntranslatable('a wildcard in a key within a list')
  const someFitting = (holds: Use) =>
    someEntry(map, (name, value) =>
      and(fitsPattern(name, constant(key.name)), ifType(value, 'string', holds, false)),
    )
  const all = not(someFitting((value) => not(use(value))))
  const isAny = someFitting(() => true)
  if (key.anchor !== 'negation' && all !== true)
    place.note(
      `the migrated policy checks every key that matches ${key.name}, whereas Kyverno checks one at random`,
    )
  return ifAbsent === true ? all : branch(isAny, all, ifAbsent)
}
