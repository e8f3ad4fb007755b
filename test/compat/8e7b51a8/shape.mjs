// What an old output has, a new one has to have as well: members, their types, and every value that is a word and not a sentence.

/** Members whose values belong to a time, a machine or a version. Only their type counts. */
const MOVES =
  /^(version|semanticVersion|time|timestamp|startTimeUtc|endTimeUtc|creationTimestamp|nanos|seconds|ms|elapsedMs|cost|size|uid|guid|resourceVersion|deployment|hash|serial|pid|port|metricsPort|trace|user|column|endColumn|startColumn|cases|patch|countersign\.dev\/seal|.*image-policy-set)$/
/** What the simulated API server makes of an object follows Kubernetes, and is no promise of ours. */
const THEIRS = /^(object|oldObject|before|after)$/
/** Lists of remarks: a later version may have fewer of them, but those that are there keep their members. */
const REMARKS = /^(notices|assumptions|notes|warnings|toolExecutionNotifications)$/
const isWord = (text) => text.length <= 200 && !/\s|^\d{4}-\d\d-\d\dT/.test(text)
/** Hashes, UUIDs, and the suffixes that Kubernetes draws for names. */
const DRAWN =
  /[0-9a-f]{32,}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<=-)[bcdfghjklmnpqrstvwxz2-9]{5,10}\b/g
const fixed = (value) => (typeof value === 'string' ? value.replaceAll(DRAWN, '…') : value)

/** Lines that say what is missing in `now`; none when all of `before` is there. More in `now` is fine. */
export function missing(before, now, path = '$') {
  if (kind(before) !== kind(now)) return [`${path}: was ${kind(before)}, is ${kind(now)}`]
  if (Array.isArray(before)) {
    // Items may be more than they were, and in another order: each old one wants a new one of its own.
    const left = [...now]
    return before.flatMap((item, index) => {
      const found = left.findIndex((other) => missingOfItem(item, other).length === 0)
      if (found >= 0) return left.splice(found, 1) && []
      const why =
        now[index] === undefined ? [] : missingOfItem(item, now[index], `${path}[${index}]`)
      return why[0] ?? `${path}[${index}]: is not there any more`
    })
  }
  if (kind(before) === 'an object') {
    return Object.keys(before).flatMap((key) => {
      const [was, is, where] = [before[key], now[key], `${path}.${key}`]
      if (!Object.hasOwn(now, key)) return [`${where}: is not there any more`]
      if (kind(was) !== kind(is)) return missing(was, is, where)
      if (THEIRS.test(key) || (MOVES.test(key) && typeof was !== 'object')) return []
      if (REMARKS.test(key) && Array.isArray(was))
        return was.length && is.length ? missing(commonTo(was), commonTo(is), `${where}[]`) : []
      return missing(was, is, where)
    })
  }
  if (typeof before === 'string' && !isWord(before)) return []
  return changed(before, now, path)
}

/** A text in a list, such as the line `result: pass`, has to stay the same even if it has spaces. */
function missingOfItem(before, now, path = '$') {
  const hasSpaces = typeof before === 'string' && /\s/.test(before)
  return hasSpaces ? changed(before, now, path) : missing(before, now, path)
}

function changed(before, now, path) {
  return fixed(before) === fixed(now)
    ? []
    : [`${path}: was ${JSON.stringify(before)}, is ${JSON.stringify(now).slice(0, 200)}`]
}

/** The members that all remarks have, besides their place. */
function commonTo(items) {
  if (kind(items[0]) !== 'an object') return kind(items[0])
  return Object.fromEntries(
    Object.keys(items[0])
      .filter((key) => key !== 'place' && items.every((item) => key in item))
      .map((key) => [key, true]),
  )
}

function kind(value) {
  if (value === null) return 'null'
  if (value === undefined) return 'nothing'
  if (Array.isArray(value)) return 'a list'
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}

/** Where a JSON schema accepts less than it did. */
export function narrower(before, after, where = 'config') {
  if (after === undefined) return [`${where}: is not known any more`]
  const types = (schema) => [schema.type ?? []].flat()
  const tighter = (name, sign) =>
    after[name] !== undefined &&
    (before[name] === undefined || (after[name] - before[name]) * sign > 0)
  const ways = (schema) => schema.anyOf ?? schema.oneOf ?? []
  // A plain value may have become one of several ways.
  if (
    ways(before).length === 0 &&
    after.type === undefined &&
    ways(after).some((way) => narrower(before, way).length === 0)
  )
    return []
  return [
    ...types(before)
      .filter((type) => after.type && !types(after).includes(type))
      .map((type) => `${where}: takes no ${type} any more`),
    ...(before.enum ?? [])
      .filter((value) => after.enum && !after.enum.includes(value))
      .map((value) => `${where}: ${value} is no value any more`),
    ...(after.required ?? [])
      .filter((name) => !before.required?.includes(name))
      .map((name) => `${where}.${name}: has become required`),
    ...[
      ['minimum', 1],
      ['minItems', 1],
      ['maximum', -1],
      ['maxItems', -1],
    ]
      .filter((bound) => tighter(...bound))
      .map(([name]) => `${where}: ${name} is narrower`),
    ...Object.entries(before.properties ?? {}).flatMap(([name, value]) =>
      narrower(value, after.properties?.[name], `${where}.${name}`),
    ),
    ...(before.items ? narrower(before.items, after.items, `${where}[]`) : []),
    ...ways(before).flatMap((way) => {
      const tries = (ways(after).length > 0 ? ways(after) : [after]).map((other) =>
        narrower(way, other, where),
      )
      return tries.sort((a, b) => a.length - b.length)[0]
    }),
  ]
}
