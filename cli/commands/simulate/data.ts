import { escapeForTerminal } from '#cli/common/output/terminal.ts'
import { JsonDouble, stringifyJson } from '#shared/json.ts'

/** Indented JSON that keeps 64-bit integers and `1.0`, which `JSON.stringify` alone cannot. */
export function jsonText(data: unknown): string {
  const mark = crypto.randomUUID()
  const marked = (_: string, value: unknown) =>
    typeof value === 'bigint' || value instanceof JsonDouble ? mark + stringifyJson(value) : value
  return `${escapeForTerminal(JSON.stringify(data, marked, 2).replaceAll(new RegExp(`"${mark}([^"]+)"`, 'g'), '$1'))}\n`
}
