import path from 'node:path'
import { decodeLeniently, encodeLike } from '#cli/files/encoding.ts'
import { readBytesIfThere } from '#cli/files/read.ts'
import { badInput } from './errors.ts'

// A shell reads these files too, so they may hold only lines that a shell takes literally. The
// rules are in docs/reference/formats.md.

/** The files beside the config that hold the variables of the webhooks, and of the controller. */
export const SECRETS_FILE = 'secrets.env'
export const CONTROLLER_FILE = 'controller.env'

export type Variables = Readonly<Record<string, string>>

/** A variable, a comment or an empty line. `text` has its line ends. */
interface Entry {
  text: string
  variable?: [name: string, value: string]
}

/** A single quote inside single quotes, in the form that both a shell and systemd read. */
const INNER_QUOTE = `'"'"'`

const VALUE = `'[^']*(?:${INNER_QUOTE}[^']*)*'|"[^"]*"|[^ \\t\\r\\n'"]*`
const ASSIGNMENT = `(export[ \\t]+)?([A-Za-z_]\\w*)=(${VALUE})(?:[ \\t]+(?:#[^\\r\\n]*)?)?`
const ENTRY = new RegExp(`[ \\t]*(?:${ASSIGNMENT}|#[^\\r\\n]*)?\\r*(?:\\n|$)`, 'y')

/** What sh, bash or zsh expands, with double quotes or without. */
const EXPANSION = /`|\$[\w{([@*#?$!=^+~-]/
/** A shell takes these backslashes away, and dotenv parsers turn `\n` into a line break. */
const ESCAPE = /\\(?:[\\$n\r\n]|$)/
/** Without quotes, a shell acts on these, and dotenv parsers end the value at `#`. */
const NEEDS_QUOTES = /[#\\;&|<>()]|(?:^|:)(?:~|=.)/
/** bash expands braces only in the argument of a command, such as `export`. */
const BRACES = /\{.*(?:,|\.\.).*\}/
/** A carriage return that ends no line, and what a wrong encoding leaves. */
const NOT_TEXT = /[\r\0\uFFFD]/

/**
 * Returns undefined if the folder has no such file. Throws `CONFIG_INVALID` if it cannot be read,
 * and `CommandError` with the number of a line that is not allowed.
 */
export async function readVariableFile(
  folder: string,
  name: string,
): Promise<Variables | undefined> {
  const file = path.join(folder, name)
  const bytes = await readBytesIfThere(file)
  if (bytes === undefined) return undefined
  const entries = parseEntries(file, bytes)
  return Object.fromEntries(entries.flatMap(({ variable }) => (variable ? [variable] : [])))
}

/**
 * Returns the file's content with the variable at its end, or without it if `value` is undefined.
 * The encoding, the line ends and all other lines stay. Throws as `readVariableFile` does.
 */
export async function editVariableFile(
  file: string,
  name: string,
  value: string | undefined,
): Promise<Uint8Array> {
  const bytes = (await readBytesIfThere(file)) ?? new Uint8Array()
  const entries = parseEntries(file, bytes)
  const end = entries[0]?.text.endsWith('\r\n') ? '\r\n' : '\n'
  const lines = entries.filter(({ variable }) => variable?.[0] !== name).map(({ text }) => text)
  if (value !== undefined) lines.push(`${name}=${quoteIfNeeded(value)}`)
  return encodeLike(bytes, lines.map((line) => (line.endsWith('\n') ? line : line + end)).join(''))
}

function quoteIfNeeded(value: string): string {
  return /^[\w.+/-]+=*$/.test(value) ? value : `'${value.replaceAll("'", INNER_QUOTE)}'`
}

function parseEntries(file: string, bytes: Uint8Array): Entry[] {
  // Only a value has to be valid text. A comment may have been saved in another encoding.
  const whole = decodeLeniently(bytes)
  const pattern = new RegExp(ENTRY)
  const entries: Entry[] = []
  while (pattern.lastIndex < whole.length) {
    const start = pattern.lastIndex
    // No part of the line is shown, because even what looks like a name may be part of a secret.
    const refuse = (why: string) =>
      badInput(`${file}: line ${whole.slice(0, start).split('\n').length} ${why}`)
    const [text, exported, name, written = ''] = pattern.exec(whole) ?? []
    if (text === undefined || !isLiteral(written, exported !== undefined)) {
      throw refuse(
        `is not a variable that every program reads the same way. Write it as NAME='value', with no space around the =, and with each single quote inside the value as ${INNER_QUOTE}`,
      )
    }
    const value = unquote(written)
    if (NOT_TEXT.test(value))
      throw refuse('has a value that is not plain text. Write it again, and save the file as UTF-8')
    entries.push({ text, ...(name !== undefined && { variable: [name, value] }) })
  }
  return entries
}

function isLiteral(written: string, isExported: boolean): boolean {
  if (written.startsWith("'")) return true
  if (EXPANSION.test(written)) return false
  if (written.startsWith('"')) return !ESCAPE.test(written.slice(1, -1))
  return !NEEDS_QUOTES.test(written) && !(isExported && BRACES.test(written))
}

function unquote(written: string): string {
  if (!/^['"]/.test(written)) return written
  // A value that was copied from a file with CRLF also ends in a carriage return.
  return written
    .slice(1, -1)
    .replaceAll(INNER_QUOTE, "'")
    .replace(/\r+(?=\n|$)/g, '')
}
