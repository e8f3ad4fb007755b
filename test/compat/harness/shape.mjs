// Compares an output with a recorded one. Each function returns a line for each difference.
import { isDeepStrictEqual } from 'node:util'
import { identify } from './identity.mjs'

/** Members that hold sentences for people. They may be reworded, but not emptied. */
const PROSE = new RegExp(
  `^(${[
    'message|text|title|description|detail|error|errors|reason|reasons|fix',
    'warnings|note|notes|assumptions|caution|skipped|unforeseen|justification|exitCodeDescription',
    'countersign\\.dev/reasons',
    'image-policy-(findings|warnings|exceptions|not-loaded|stale-webhook|failed-open)',
  ].join('|')})$`,
)

/** Numbers in these members count calls to a registry, which depend on caches and are no promise. */
const REGISTRY_CALLS = /^(registry|registryCalls)$/

const TIME = /\d{4}-\d\d-\d\dT[\d:.]+Z/g

const NONE = /(?!)/

/**
 * Returns a function that lists what a new value lacks of an old one. New members and list items
 * are fine, and so is another order. Every old value has to be equal, except sentences, counts of
 * registry calls, and these:
 *
 * - `varying`: of a text or number in members of these names, only the type counts.
 * - `opaque`: the same for whole objects and lists.
 * - `prose`: further members that hold sentences.
 * - `remarks`: lists of these names may be shorter, but their items keep their members.
 * - `drawn`: these parts of a text differ with each run.
 */
export function createComparison({
  varying = NONE,
  opaque = NONE,
  prose = NONE,
  remarks = NONE,
  drawn = /(?!)/g,
} = {}) {
  const withoutDrawn = (value) =>
    typeof value === 'string' ? value.replaceAll(TIME, '…').replaceAll(drawn, '…') : value

  /** `key` is the member that holds the value, directly or in lists. */
  function findMissing(before, now, path = '$', key = '') {
    if (getType(before) !== getType(now))
      return [`${path}: was ${getType(before)}, is ${getType(now)}`]
    if (opaque.test(key)) return []
    if (Array.isArray(before)) {
      if (!remarks.test(key)) return findMissingItems(before, now, path, key)
      if (before.length === 0 || now.length === 0) return []
      return findMissing(getCommonMembers(before), getCommonMembers(now), `${path}[]`)
    }
    if (getType(before) === 'an object') return findMissingMembers(before, now, path)
    if (typeof before === 'number' && REGISTRY_CALLS.test(key)) return []
    // An annotation holds its JSON as a text, with verdicts beside sentences.
    const [oldObject, newObject] = [before, now].map(parseObject)
    if (oldObject && newObject) return findMissingMembers(oldObject, newObject, path)
    const isReworded =
      (PROSE.test(key) || prose.test(key)) && isSentence(before) && now.trim() !== ''
    return isReworded || withoutDrawn(before) === withoutDrawn(now)
      ? []
      : [describe(before, now, path)]
  }

  function findMissingMembers(before, now, path) {
    return Object.keys(before).flatMap((key) => {
      const where = /^[\w$-]+$/.test(key) ? `${path}.${key}` : `${path}[${JSON.stringify(key)}]`
      if (!Object.hasOwn(now, key)) return [`${where}: is not there any more`]
      const varies = varying.test(key) && typeof before[key] !== 'object'
      if (varies && getType(before[key]) === getType(now[key])) return []
      return findMissing(before[key], now[key], where, key)
    })
  }

  /**
   * Each old item needs a new one of its own. One that has none is compared with the closest that is
   * left, and a finding only with those of its identity.
   */
  function findMissingItems(before, now, path, key) {
    const left = [...now]
    const unmatched = [...before.entries()].filter(([, item]) => {
      const found = left.findIndex((other) => findMissing(item, other, path, key).length === 0)
      if (found >= 0) left.splice(found, 1)
      return found < 0
    })
    return unmatched.flatMap(([index, item]) => {
      const identity = identify(key, item).map(withoutDrawn)
      const where = `${path}[${identity.join(' ') || index}]`
      const candidates = left.filter((other) => {
        const parts = identify(key, other).map(withoutDrawn)
        return identity.every((part) => parts.includes(part))
      })
      const tries = candidates.map((other) => findMissing(item, other, where, key))
      const [closest] = tries.toSorted((a, b) => a.length - b.length)
      if (closest === undefined) return `${where}: is not there any more`
      left.splice(left.indexOf(candidates[tries.indexOf(closest)]), 1)
      return closest
    })
  }

  return (before, now) => findMissing(before, now)
}

/** For what may not grow either, such as the URLs of webhooks or the reports in a cluster. */
export function findChanged(before, now, path = '$') {
  if (isDeepStrictEqual(before, now)) return []
  if (getType(before) !== getType(now) || typeof before !== 'object')
    return [describe(before, now, path)]
  return Object.keys({ ...before, ...now }).flatMap((key) =>
    findChanged(before[key], now[key], `${path}[${JSON.stringify(key)}]`),
  )
}

/** For lists of names. */
export function findGone(before, now) {
  return before.filter((name) => !now.includes(name)).map((name) => `${name} is not there any more`)
}

function isSentence(value) {
  return typeof value === 'string' && /\s/.test(value)
}

function parseObject(value) {
  if (typeof value !== 'string' || !value.startsWith('{"')) return undefined
  try {
    return JSON.parse(value)
  } catch {
    return undefined
  }
}

/** The new value is never cut, because an excuse has to name all of it. */
function describe(before, now, path) {
  const [was, is] = [before, now].map((value) => JSON.stringify(value) ?? 'nothing')
  return `${path}: was ${was.slice(0, 200)}, is ${is}`
}

/** The members that all items have, besides their place. */
function getCommonMembers(items) {
  if (getType(items[0]) !== 'an object') return getType(items[0])
  const keys = Object.keys(items[0]).filter(
    (key) => key !== 'place' && items.every((item) => key in item),
  )
  return Object.fromEntries(keys.map((key) => [key, true]))
}

function getType(value) {
  if (value === null) return 'null'
  if (value === undefined) return 'nothing'
  if (Array.isArray(value)) return 'a list'
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}
