import { isJsonObject, type JsonValue, stringifyJson } from '#shared/json.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import {
  abortSignal,
  flag,
  isPlainObject,
  minorVersion,
  type OptionReaders,
  refuse,
  text,
  texts,
} from './arguments.ts'
import { toJsonValue } from './json.ts'
import type { CommonModuleOptions } from './types.ts'

export const COMMON_READERS = {
  old: toInputFiles,
  user: text,
  group: texts,
  namespace: text,
  kubernetes: minorVersion,
  complete: flag,
  controllers: flag,
  signal: abortSignal,
} satisfies OptionReaders<CommonModuleOptions>

/** A `ManifestInput` as files. One without a name is named after its argument: `policies[2]`. */
export function toInputFiles(input: unknown, name: string): ScanFile[] {
  if (!Array.isArray(input)) return [getFile(input, name)]
  const names = new Set<string>()
  return Array.from(input, (item, index) => {
    const file = getFile(item, `${name}[${index}]`)
    // Findings, excerpts and fixes find their file by its name.
    if (names.has(file.name)) throw new TypeError(`${name}: two files are named "${file.name}"`)
    names.add(file.name)
    return file
  })
}

/** A failed helm or kubectl prints nothing, which must not pass. An empty file may be intended. */
export function findEmptyTexts(inputs: Record<string, unknown>): InputError[] {
  const errorsOf = (input: unknown, name: string): InputError[] => {
    if (Array.isArray(input)) return input.flatMap((item, at) => errorsOf(item, `${name}[${at}]`))
    return typeof input === 'string' && input.trim() === '' ? [{ message: `${name} is empty` }] : []
  }
  return Object.entries(inputs).flatMap(([name, input]) => errorsOf(input, name))
}

function getFile(input: unknown, name: string): ScanFile {
  if (typeof input === 'string') return { name, text: input }
  if (isPlainObject(input) && ('kind' in input || 'apiVersion' in input))
    return { name, text: `${indentLines(toJsonValue(input, name))}\n` }
  if (!isPlainObject(input) || !('text' in input))
    return refuse(name, 'text, {name, text} or an object with apiVersion and kind', input)
  if (typeof input.text !== 'string') return refuse(`${name}.text`, 'a string', input.text)
  return { name: text(input.name, `${name}.name`), text: input.text }
}

/** As `JSON.stringify(value, null, 2)`, which takes no bigint. A line per field makes excerpts useful. */
function indentLines(value: JsonValue, outer = '\n'): string {
  const inner = `${outer}  `
  const block = (lines: string[]) =>
    lines.length > 0 ? inner + lines.join(`,${inner}`) + outer : ''
  if (Array.isArray(value)) return `[${block(value.map((item) => indentLines(item, inner)))}]`
  if (!isJsonObject(value)) return stringifyJson(value)
  const members = Object.entries(value)
  return `{${block(members.map(([key, each]) => `${JSON.stringify(key)}: ${indentLines(each, inner)}`))}}`
}
