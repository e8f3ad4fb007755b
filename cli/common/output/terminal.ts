import picocolors from 'picocolors'
import type { Io } from '#cli/common/io.ts'
import { withoutCommands } from '#shared/ci-commands.ts'
import { escapeCharacter } from '#shared/text.ts'

/** The SGR colour and weight sequences that picocolors emits; "conceal" is not among them. */
const COLOR_SEQUENCE = '\u001b\\[(?:0|1|2|22|39|49|3[0-7]|9[0-7])m'
/** Characters that terminals interpret: control characters and bidirectional overrides. */
const CONTROL_CHARACTER =
  '[\\u0000-\\u0008\\u000b\\u000c\\u000e-\\u001f\\u007f-\\u009f\\u202a-\\u202e\\u2066-\\u2069]|\\r(?!\\n)'
const EITHER = new RegExp(`(${COLOR_SEQUENCE})|${CONTROL_CHARACTER}`, 'gu')

/**
 * Escapes terminal control characters other than this program's colours. Names and messages come
 * from registries, certificates and logs, and must not be able to forge what an operator sees.
 */
export function escapeForTerminal(text: string, hasColors = true): string {
  return text.replace(EITHER, (found, own: string | undefined) =>
    own === undefined || !hasColors ? escapeCharacter(found) + found.slice(1) : found,
  )
}

/**
 * Escapes terminal and CI runner commands in whole lines of output. JSON, and YAML from
 * `kubernetesYaml`, keep their values.
 */
export function escapeOutput({ colors }: Pick<Io, 'colors'>, lines: string): string {
  return withoutCommands(escapeForTerminal(lines, colors.isColorSupported))
}

/** Escapes lines in which the program has no colours of its own, so that none is let through. */
export function escapePlain(lines: string): string {
  return withoutCommands(escapeForTerminal(lines, false))
}

/**
 * True if the data contains escape characters. Its text is then printed without colours, because
 * injected colour codes could not be distinguished from the program's own.
 */
export function mayForgeColors({ colors }: Pick<Io, 'colors'>, data: unknown): boolean {
  return colors.isColorSupported && hasEscapeCharacter(data)
}

function hasEscapeCharacter(data: unknown): boolean {
  if (typeof data === 'string') return data.includes('\u001b')
  return typeof data === 'object' && data !== null && Object.values(data).some(hasEscapeCharacter)
}

/** The streams for a text about the data: without colours if the data could forge them. */
export function getSafeIo(io: Io, data: unknown): Io {
  return mayForgeColors(io, data) ? { ...io, colors: picocolors.createColors(false) } : io
}

/** Removes the colour codes that the program uses, whoever wrote them. */
export function withoutColors(text: string): string {
  return text.replaceAll(new RegExp(COLOR_SEQUENCE, 'gu'), '')
}
