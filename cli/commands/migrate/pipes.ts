import path from 'node:path'
import type { Command } from 'commander'
import { joinYamlOutputs, quoteForShell } from '#cli/common/output/shell.ts'
import { isWithin } from '#cli/files/paths.ts'
import type { MigrationNote } from '#shared/tools/migrate/notes.ts'
import type { InputFile } from './inputs.ts'

/** Returns the command line's flags and their values as they were typed, without the paths. */
export function listFlags(command: Command): string[] {
  const words = command.parent?.args.slice(1) ?? []
  const flags: string[] = []
  for (let word = words.shift(); word !== undefined && word !== '--'; word = words.shift()) {
    if (word === '-' || !word.startsWith('-')) continue
    const option = command.options.find(({ long, short }) => word === long || word === short)
    flags.push(word, ...(option?.required ? words.splice(0, 1) : []))
  }
  return flags
}

/**
 * Formats a shell command that pipes the output of the `producers` commands into `migrate`, which
 * also reads `paths`.
 */
export function formatPipe(
  producers: readonly string[],
  paths: readonly string[],
  flags: readonly string[],
): string {
  const words = ['-', ...paths, ...flags].map(quoteForShell).join(' ')
  return `${joinYamlOutputs(producers)} | countersign migrate ${words}`
}

/** The shortest list of files and folders that has the kept files, and none of the replaced ones. */
export function listPaths(kept: readonly InputFile[], replaced: readonly InputFile[]): string[] {
  const gone = replaced.map(({ name }) => path.resolve(name))
  const paths = kept.map(({ name, typed }) => {
    const top = path.resolve(typed)
    let found = name
    while (path.resolve(found) !== top) {
      const folder = path.dirname(found)
      const absolute = path.resolve(folder)
      if (gone.some((each) => isWithin(each, absolute))) break
      found = folder
    }
    return found
  })
  return [...new Set(paths)].filter((each) => each !== '-')
}

const AS_TEXT =
  'Or export the policies from the cluster. Do that too if the text only looks like a variable.'

/** How to give the Flux variables of these notes their values. Empty if there is none. */
export function adviseOnVariables(
  notes: readonly MigrationNote[],
  files: readonly InputFile[],
  flags: readonly string[],
): string[] {
  const found = notes.filter(({ variable }) => variable !== undefined)
  if (found.length === 0) return []
  const names = [...new Set(found.map(({ variable }) => variable))].join(', ')
  const having = new Set(found.map(({ file }) => file))
  const replaced = files.filter(({ name }) => having.has(name))
  const isPiped = files.some(({ name }) => name === '-')
  // If the input was piped, the first `flux envsubst` reads that pipe instead of a file.
  const producers = [
    ...(isPiped ? ['flux envsubst --strict'] : []),
    ...replaced.map(({ name }) => `flux envsubst --strict < ${quoteForShell(name)}`),
  ]
  const kept = files.filter((each) => !replaced.includes(each))
  const command = formatPipe(producers, listPaths(kept, replaced), flags)
  const how = isPiped ? 'pipe the same input into' : 'run'
  return [`Set the Flux variables (${names}) in the environment, and ${how}: ${command}`, AS_TEXT]
}
