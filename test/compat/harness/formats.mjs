// Readers for the formats that commands print.
import { parseAllDocuments } from 'yaml'

/** The documents of a YAML stream, without the empty ones. */
export function readYaml(text) {
  return parseAllDocuments(text)
    .map((document) => {
      if (document.errors.length > 0) throw document.errors[0]
      return document.toJS()
    })
    .filter((document) => document !== null)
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

/** Commands read a warning's first words exactly, and its fields in any order. A `message` is the rest. */
export function parseWarning(text) {
  const [head, message] = text.split(/ message=(.*)/s)
  const parts = head.split(' ')
  return {
    start: parts.filter((each) => !each.includes('=')).join(' '),
    ...Object.fromEntries(
      parts.filter((each) => each.includes('=')).map((each) => each.split('=')),
    ),
    message,
  }
}
