import { badInput, throwIfErrors } from '#cli/common/errors.ts'
import { readInput } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { didYouMean } from '#shared/edit-distance.ts'
import { MAX_LISTED_ERRORS } from '#shared/limits/review.ts'
import type { ScriptedAnswer } from '#shared/tools/apiserver/answers/scripted.ts'
import { readAnswers, SHORTHANDS, shorthandAnswer } from '#shared/tools/apiserver/input/answers.ts'
import type { GivenHook } from './hooks.ts'
import type { SimulateOptions } from './options.ts'

type Scripts = Record<string, ScriptedAnswer[]>

/** The answers of `--answers`, overridden by those of `--answer`. Throws `CONFIG_INVALID`. */
export async function readScripts(
  io: Io,
  { answer = [], answers }: SimulateOptions,
  hooks: readonly GivenHook[],
): Promise<Scripts> {
  const names = hooks.map(({ name }) => name)
  const filed = answers === undefined ? {} : await scriptsOfFile(io, answers, names)
  const typed = new Map<string, ScriptedAnswer[]>()
  for (const text of answer) {
    const [, name = '', word = ''] = /^([^=]+)=(.*)$/s.exec(text) ?? []
    const scripted = shorthandAnswer(word)
    if (scripted === undefined)
      throw badInput(`--answer ${text}: expected a webhook's name, = and ${SHORTHANDS}`)
    if (!isKnown(name, names)) throw badInput(`--answer: ${noSuchWebhook(name, names)}`)
    typed.set(name, [...(typed.get(name) ?? []), scripted])
  }
  return { ...filed, ...Object.fromEntries(typed) }
}

async function scriptsOfFile(io: Io, path: string, names: readonly string[]): Promise<Scripts> {
  const { file, text } = await readInput(io, path)
  const { scripts, places, errors } = readAnswers(file, text)
  const strays = Object.keys(scripts).filter((name) => !isKnown(name, names))
  throwIfErrors([
    ...errors,
    ...strays
      .slice(0, MAX_LISTED_ERRORS)
      .map((name) => ({ message: noSuchWebhook(name, names), place: places.get(name) })),
  ])
  return scripts
}

function isKnown(name: string, names: readonly string[]): boolean {
  return name === '*' || names.includes(name)
}

function noSuchWebhook(name: string, names: readonly string[]): string {
  return `no webhook is named ${name}${didYouMean(name, names)}`
}
