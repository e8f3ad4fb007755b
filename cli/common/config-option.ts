import { existsSync } from 'node:fs'
import path from 'node:path'
import { type Command, Option, type OptionValues } from 'commander'
import { findConfig } from '#cli/config/default-path.ts'
import { badInput } from './errors.ts'
import type { Io } from './io.ts'

/**
 * What a command does without `--config`. `required` and `optional` take the variable or the
 * nearest config, `named` takes the variable alone, and `unused` neither.
 */
export type ConfigNeed = 'required' | 'optional' | 'named' | 'unused'
type Need = ConfigNeed | ((options: OptionValues) => ConfigNeed)

const VARIABLE = 'COUNTERSIGN_CONFIG'
const needs = new WeakMap<Option, Need>()

/** Options whose default is a path in the project, so that a subfolder gets no copy of its own. */
const PROJECT_PATHS = ['out', 'state']

/** The `--config` of every command. Its action gets the file that applies, however that was found. */
export function configOption(need: Need, description = 'the config'): Option {
  const nearest = `the nearest countersign.yaml${need === 'required' ? '' : ', if any'}`
  const option = new Option(
    '--config <file>',
    `${description} (default: $${VARIABLE}, or ${nearest})`,
  )
  needs.set(option, need)
  return option
}

/**
 * Fills in a `configOption` that was not given. Returns a note if the choice is not obvious.
 * Throws `CommandError` if a config is needed, or named by the variable, and is not there.
 */
export function resolveConfigOption(command: Command, env: Io['env']): string | undefined {
  const options = command.opts()
  const rule = command.options.map((option) => needs.get(option)).find(Boolean)
  const need = typeof rule === 'function' ? rule(options) : rule
  if (need === undefined || need === 'unused' || options.config !== undefined) return undefined
  const named = env[VARIABLE]
  if (named) {
    if (!existsSync(named)) throw badInput(`${VARIABLE} names ${named}, which does not exist`)
    command.setOptionValueWithSource('config', named, 'env')
    return `using ${named}, from ${VARIABLE}`
  }
  const found = need === 'named' ? undefined : findConfig(env.HOME ?? env.USERPROFILE)
  if (found === undefined) {
    if (need !== 'required') return undefined
    throw badInput(
      `no countersign.yaml or infra/countersign.yaml found in this folder or its parents: use --config or ${VARIABLE}, or create one with \`countersign init\``,
    )
  }
  const { file, folder, shadowed } = found
  command.setOptionValueWithSource('config', file, 'default')
  for (const name of folder === '.' ? [] : PROJECT_PATHS) {
    if (command.getOptionValueSource(name) !== 'default') continue
    command.setOptionValueWithSource(name, path.join(folder, options[name]), 'default')
  }
  if (shadowed !== undefined) return `using ${file}, not ${shadowed}`
  return folder === '.' ? undefined : `using ${file}`
}
