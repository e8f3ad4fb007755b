// What an old output has, a new one has to have as well: members, their types, and every value that is a word and not a sentence.

/** Members whose values are another time's or another version's business. */
const MOVES =
  /^(version|semanticVersion|token|ms|bytes|size|ageSeconds|time|timestamp|timestamps|startTimeUtc|endTimeUtc|scanDateTime|nanos|seconds|deployment|hash|uid|id|bundle|caBundle|started|ended|issuedAt|today|now|Timestamp|fileSHA256|cost|varCost|line|startLine|startColumn|endLine|endColumn|column|guid|policySet|policySets|trace|user|detail|subject|key|expires|ends|patch)$/
const isWord = (text) => text.length <= 200 && !/\s|^\d{4}-\d\d-\d\dT/.test(text)

/** Lines that say what is missing in `now`; none when all of `before` is there. More in `now` is fine. */
export function missing(before, now, path = '$') {
  if (Array.isArray(before)) {
    if (!Array.isArray(now)) return [`${path}: was a list, is ${kind(now)}`]
    // Findings and objects may be more than they were, and in between: each old one wants a new one of its own.
    const left = [...now]
    return before.flatMap((item, index) => {
      const found = left.findIndex((other) => missing(item, other).length === 0)
      if (found >= 0) {
        left.splice(found, 1)
        return []
      }
      const why =
        now[index] === undefined
          ? ['is not there any more']
          : missing(item, now[index], `${path}[${index}]`)
      return why.length > 0
        ? why
            .slice(0, 1)
            .map((line) => (line.startsWith('$') ? line : `${path}[${index}]: ${line}`))
        : [`${path}[${index}]: once less than it was`]
    })
  }
  if (before !== null && typeof before === 'object') {
    if (kind(now) !== 'an object') return [`${path}: was an object, is ${kind(now)}`]
    return Object.keys(before).flatMap((key) => {
      const where = /^[\w$-]+$/.test(key) ? `${path}.${key}` : `${path}[${JSON.stringify(key)}]`
      if (!Object.hasOwn(now, key)) return [`${where}: is not there any more`]
      if (MOVES.test(key) || /(image-policy-set|[bB]ytes|[bB]udget)$/.test(key))
        return kind(before[key]) === kind(now[key])
          ? []
          : [`${where}: was ${kind(before[key])}, is ${kind(now[key])}`]
      return missing(before[key], now[key], where)
    })
  }
  if (kind(before) !== kind(now)) return [`${path}: was ${kind(before)}, is ${kind(now)}`]
  if (typeof before === 'string' && !isWord(before)) return []
  // Servers of a demo listen on any free port.
  const fixed = (value) =>
    typeof value === 'string' ? value.replaceAll(/127\.0\.0\.1:\d{4,5}/g, '127.0.0.1') : value
  return fixed(before) === fixed(now)
    ? []
    : [`${path}: was ${JSON.stringify(before)}, is ${JSON.stringify(now)?.slice(0, 200)}`]
}

function kind(value) {
  if (value === null) return 'null'
  if (value === undefined) return 'nothing'
  if (Array.isArray(value)) return 'a list'
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}

/** Documents of the YAML that the product prints: block style, quoted and plain scalars, short flow collections. */
export function readYaml(text) {
  const documents = []
  for (const part of `\n${text}`.split(/\n---(?=\s|$)/)) {
    const lines = part
      .split('\n')
      .map((raw) => ({ raw, indent: raw.search(/\S/), text: raw.trim() }))
    const reader = { lines, at: 0 }
    skip(reader)
    if (reader.at < lines.length) documents.push(node(reader, lines[reader.at].indent))
  }
  return documents
}

function skip(reader) {
  while (
    reader.at < reader.lines.length &&
    (reader.lines[reader.at].text === '' || reader.lines[reader.at].text.startsWith('#'))
  )
    reader.at++
}

const ENTRY = /^("(?:[^"\\]|\\.)*"|'(?:[^']|'')*'|[^\s"'[{#][^#]*?|\[[^\]]*\]):(?:\s+(.*))?$/

function node(reader, indent) {
  const { text } = reader.lines[reader.at]
  if (/^-(\s|$)/.test(text)) return list(reader, indent)
  return ENTRY.test(text) ? map(reader, indent) : scalar(reader, text, indent - 1)
}

function list(reader, indent) {
  const items = []
  for (skip(reader); reader.at < reader.lines.length; skip(reader)) {
    const line = reader.lines[reader.at]
    if (line.indent !== indent || !/^-(\s|$)/.test(line.text)) break
    const rest = line.text.slice(1).trim()
    if (rest === '') {
      reader.at++
      items.push(below(reader, indent))
    } else {
      const inner = indent + line.text.length - rest.length
      reader.lines[reader.at] = { raw: `${' '.repeat(inner)}${rest}`, indent: inner, text: rest }
      items.push(node(reader, inner))
    }
  }
  return items
}

function map(reader, indent) {
  const members = {}
  for (skip(reader); reader.at < reader.lines.length; skip(reader)) {
    const line = reader.lines[reader.at]
    const entry = line.indent === indent ? ENTRY.exec(line.text) : null
    if (entry === null) break
    const [, name, value = ''] = entry
    const key = String(plain(name))
    if (value === '' || value.startsWith('#')) {
      reader.at++
      members[key] = below(reader, indent, true)
    } else {
      members[key] = scalar(reader, value, indent)
    }
  }
  return members
}

function below(reader, indent, mayBeList = false) {
  skip(reader)
  const next = reader.lines[reader.at]
  if (next === undefined) return null
  if (next.indent > indent || (mayBeList && next.indent === indent && /^-(\s|$)/.test(next.text)))
    return node(reader, next.indent)
  return null
}

function scalar(reader, value, indent) {
  reader.at++
  if (/^[|>][-+\d]*$/.test(value)) {
    const lines = []
    while (
      reader.at < reader.lines.length &&
      (reader.lines[reader.at].text === '' || reader.lines[reader.at].indent > indent)
    )
      lines.push(reader.lines[reader.at++].text)
    return lines.join(value.startsWith('|') ? '\n' : ' ').trim()
  }
  let whole = value
  // Long scalars go on in lines that are further in.
  while (
    reader.at < reader.lines.length &&
    reader.lines[reader.at].text !== '' &&
    reader.lines[reader.at].indent > indent
  )
    whole += ` ${reader.lines[reader.at++].text}`
  return plain(whole)
}

function plain(text) {
  if (text.startsWith('"')) {
    try {
      return JSON.parse(text)
    } catch {
      return text
    }
  }
  if (text.startsWith("'")) return text.slice(1, -1).replaceAll("''", "'")
  if (text === '[]') return []
  if (text === '{}') return {}
  if (text === 'true' || text === 'false') return text === 'true'
  if (text === 'null' || text === '~') return null
  return /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text
}

/** Elements of XML with their attributes, in order. */
export function readXml(text) {
  return [...text.matchAll(/<([a-zA-Z][\w:.-]*)((?:\s+[\w:.-]+="[^"]*")*)\s*\/?>/g)].map(
    ([, element, attributes]) => ({
      element,
      attributes: Object.fromEntries(
        [...attributes.matchAll(/([\w:.-]+)="([^"]*)"/g)].map(([, name, value]) => [name, value]),
      ),
    }),
  )
}

/** Rows of CSV by the names of their columns. */
export function readCsv(text) {
  const rows = [...text.matchAll(/(?:"((?:[^"]|"")*)"|([^,\r\n]*))(,|\r?\n|$)/g)].reduce(
    (all, [, quoted, bare = '', end]) => {
      all.at(-1).push(quoted?.replaceAll('""', '"') ?? bare)
      if (end !== ',' && end !== '') all.push([])
      return all
    },
    [[]],
  )
  const [head, ...rest] = rows
  return rest
    .filter((row) => row.length >= head.length)
    .map((row) => Object.fromEntries(head.map((name, index) => [name, row[index]])))
}
