import { randomUUID } from 'node:crypto'
import path from 'node:path'
import { parseEnv } from 'node:util'
import { readTextIfThere } from '#cli/files/read.ts'
import { badInput } from './errors.ts'

/** The files beside the config that hold the variables of the webhooks, and of the controller. */
export const SECRETS_FILE = 'secrets.env'
export const CONTROLLER_FILE = 'controller.env'

export type Variables = Readonly<Record<string, string>>

/** A single quote inside single quotes, in the form that both a shell and systemd read. */
const INNER_QUOTE = `'"'"'`

/** A variable with a quoted value. Single-quoted text and the rest of its last line are captured. */
const QUOTED = /^[ \t]*(?:export[ \t]+)?(\w+)=(?:"[^"]*"|`[^`]*`|'((?:[^']|'"'"')*)'(.*))/gm

/**
 * Returns undefined if the folder has no such file. Throws `CommandError` if a value goes on after
 * its closing single quote, because Node's parser would silently cut the value there.
 */
export async function readVariableFile(
  folder: string,
  name: string,
): Promise<Variables | undefined> {
  const file = path.join(folder, name)
  const text = await readTextIfThere(file)
  if (text === undefined) return undefined
  // Node's parser has no escape for a quote, so a marker stands in for it during parsing.
  const marker = randomUUID()
  const marked = text.replace(QUOTED, (whole, variable: string, value?: string, rest = '') => {
    if (value === undefined) return whole
    if (!/^\s*(#|$)/.test(rest)) {
      throw badInput(
        `${file}: the value of ${variable} continues after its closing quote. Write each single quote inside the value as ${INNER_QUOTE}`,
      )
    }
    return `${variable}='${value.replaceAll(INNER_QUOTE, marker)}'`
  })
  const entries = Object.entries(parseEnv(marked) as Variables)
  return Object.fromEntries(entries.map(([key, value]) => [key, value.replaceAll(marker, "'")]))
}
