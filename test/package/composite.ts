import { readFileSync } from 'node:fs'
import path from 'node:path'
import { parse } from 'yaml'
import { Scratch } from './scratch.ts'

interface Step {
  id: string
  if?: string
  shell?: string
  run?: string
  env?: Record<string, string>
  uses?: string
  with?: Record<string, string>
}

interface Action {
  inputs: Record<string, { default?: string }>
  outputs: Record<string, { value: string }>
  runs: { steps: Step[] }
}

export function readAction(folder: string): Action {
  return parse(readFileSync(path.join(folder, 'action.yml'), 'utf8'))
}

/** Runs the steps of a composite action as GitHub's runner does. Other actions are only listed, in `used`. */
export function runAction(
  folder: string,
  given: Record<string, string>,
  job: { workspace: Scratch; temp: string },
) {
  const { inputs, outputs, runs } = readAction(folder)
  const context = new Map<string, string>()
  for (const [name, input] of Object.entries(inputs))
    context.set(`inputs.${name}`, given[name] ?? input.default ?? '')
  const evaluate = (text: string) =>
    text.replace(/\$\{\{ (\S+) \}\}/g, (_, name) => context.get(name) ?? '')
  const ended = { code: 0, log: '', summary: '' }
  const used: Record<string, Record<string, string>> = {}
  for (const { id, shell = '', run = '', env = {}, ...step } of runs.steps) {
    if (!isDue(step.if, context, ended.code !== 0)) continue
    if (step.uses) {
      used[id] = mapValues(step.with ?? {}, evaluate)
      continue
    }
    const files = new Scratch(job.temp, 'step-').write({
      script: evaluate(run),
      output: '',
      summary: '',
    })
    const args = ['--noprofile', '--norc', '-eo', 'pipefail', files.path('script')]
    const { code, stdout, stderr } = job.workspace.run(shell, args, {
      ...mapValues(env, evaluate),
      GITHUB_ACTIONS: 'true',
      GITHUB_ACTION_PATH: folder,
      GITHUB_WORKSPACE: job.workspace.folder,
      GITHUB_OUTPUT: files.path('output'),
      GITHUB_STEP_SUMMARY: files.path('summary'),
      RUNNER_TEMP: job.temp,
    })
    for (const [, name, value] of readFileSync(files.path('output'), 'utf8').matchAll(
      /^(.+?)=(.*)/gm,
    ))
      context.set(`steps.${id}.outputs.${name}`, value!)
    ended.code ||= code ?? -1
    ended.log += stdout + stderr
    ended.summary += readFileSync(files.path('summary'), 'utf8')
  }
  const heard = ended.log.replace(/^::stop-commands::(\S+)$.*?(^::\1::$|(?!.))/gms, '')
  return {
    ...ended,
    used,
    errors: heard.match(/^::error.*/gm) ?? [],
    outputs: mapValues(outputs, ({ value }) => evaluate(value)),
  }
}

/** Knows `!cancelled()`, and comparisons that are joined by `&&`. */
function isDue(
  written: string | undefined,
  context: ReadonlyMap<string, string>,
  hasFailed: boolean,
): boolean {
  const condition = written ?? ''
  if (hasFailed && !condition.includes('!cancelled()')) return false
  const read = (word = '') => /^'(.*)'$/.exec(word)?.[1] ?? context.get(word) ?? ''
  return [...condition.matchAll(/(\S+) ([!=])= (\S+)/g)].every(
    ([, left, operator, right]) => (read(left) === read(right)) === (operator === '='),
  )
}

function mapValues<Value>(record: Record<string, Value>, map: (value: Value) => string) {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]))
}
