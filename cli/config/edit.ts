import { isDeepStrictEqual } from 'node:util'
import { parse, parseDocument } from 'yaml'
import { planText } from '#cli/files/edit.ts'
import { type NewContent, writeWhole } from '#cli/files/write.ts'
import { parseYaml, type YamlFile } from '#cli/files/yaml.ts'
import { rewriteYaml, WITH_MERGES } from '#cli/files/yaml-rewrite.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import { checkDraft } from './files.ts'

/** Sets the value at a path, or deletes it if it is undefined. An index past a list's end appends. */
export interface ConfigChange {
  path: readonly (string | number)[]
  value: unknown
}

/**
 * The file's text with these changes, made in order. Everything else stays as it was written:
 * comments, indentation, quotes and line ends. Throws `CONFIG_INVALID` if a change would reach
 * another value through a YAML anchor.
 */
export function editConfig(yaml: YamlFile, changes: readonly ConfigChange[]): string {
  return changes.reduce((text, change) => applyChange(yaml.file, text, change), yaml.text)
}

/**
 * Writes the changes to the file, and returns the new config. It throws `CONFIG_INVALID` for one
 * that `checkDraft` refuses, and `ChangedFileError` if the file is no longer `yaml`. The files in
 * `needed` are written just before it, or not at all.
 */
export async function saveConfig(
  yaml: YamlFile,
  changes: readonly ConfigChange[],
  needed: readonly NewContent[] = [],
): Promise<Config> {
  const text = editConfig(yaml, changes)
  const config = checkDraft(parseYaml({ file: yaml.file, text }))
  await writeWhole(text === yaml.text ? needed : [...needed, await planText(yaml, text)])
  return config
}

function applyChange(file: string, text: string, { path, value }: ConfigChange): string {
  const wanted = withValue(parseValue(text), path, value)
  const inPlace = () => rewriteYaml(text, wanted)
  // Printing the whole document keeps comments too, but not the layout.
  const reprinted = () => {
    const document = parseDocument(text, WITH_MERGES)
    if (value === undefined) document.deleteIn(path)
    else document.setIn(path, document.createNode(value))
    return document
      .toString({ lineWidth: 0 })
      .replaceAll('\n', text.includes('\r\n') ? '\r\n' : '\n')
  }
  for (const edit of [inPlace, reprinted]) {
    try {
      const edited = edit()
      if (isDeepStrictEqual(parseValue(edited), wanted)) return edited
    } catch {
      // This way of editing broke the YAML, so the next one is tried.
    }
  }
  const where = path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('')
  throw new AdmissionError(
    'CONFIG_INVALID',
    `${file}: cannot change ${where.slice(1)}, because other values share it through a YAML anchor (&). Replace the aliases of that anchor with copies of the value`,
  )
}

function parseValue(text: string): unknown {
  return parse(text, { ...WITH_MERGES, logLevel: 'error' })
}

function withValue(old: unknown, [step, ...rest]: ConfigChange['path'], value: unknown): unknown {
  if (step === undefined) return value === undefined ? undefined : JSON.parse(JSON.stringify(value))
  if (value === undefined && (old === undefined || old === null)) return old
  if (typeof step === 'number') {
    const items: unknown[] = Array.isArray(old) ? old : []
    const item = withValue(items[step], rest, value)
    return items.toSpliced(step, 1, ...(item === undefined ? [] : [item]))
  }
  const fields = isRecord(old) ? old : {}
  const entries = Object.entries({ ...fields, [step]: withValue(fields[step], rest, value) })
  return Object.fromEntries(entries.filter(([, field]) => field !== undefined))
}
