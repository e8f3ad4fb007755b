import { Command, Option } from 'commander'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { type Line, readLines } from '#cli/common/lines.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import { formatIssues } from '#shared/cel/compile/compile.ts'
import { hasFault } from '#shared/cel/fault.ts'
import { formatValue } from '#shared/cel/library/value-text.ts'
import type { Issue, Profile } from '#shared/cel/types.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { type JsonValue, parseJson } from '#shared/json.ts'
import { CEL_MAX_LINE_BYTES } from '#shared/limits/cel.ts'
import { readObject } from './inputs.ts'
import {
  type CelRequest,
  type Input,
  type InputName,
  type PolicyVariable,
  PROFILES,
  toCelRequest,
} from './request.ts'
import { type CelEvaluation, type CelRecord, CelSession } from './session.ts'

interface CelOptions {
  object?: string
  oldObject?: string
  request?: string
  params?: string
  namespaceObject?: string
  var: string[]
  profile: Profile
  kubernetes?: string
  output: Format
}

/** `countersign cel`: one expression for people, or NDJSON from standard input for programs. */
export function celCommand(cli: Cli): Command {
  return new Command('cel')
    .description(
      'Evaluate CEL as the API server does, and print the value, type and cost, or every error.',
    )
    .argument('[expression]', 'an expression; without one, NDJSON is read from standard input')
    .option('--object <file>', 'YAML or JSON of `object`; - is standard input')
    .option('--old-object <file>', 'of `oldObject`')
    .option('--request <file>', 'of `request`')
    .option('--params <file>', 'of `params`')
    .option('--namespace-object <file>', 'of `namespaceObject`')
    .option('--var <name=expression>', 'a variable of the policy; may be repeated', collect, [])
    .addOption(
      new Option('--profile <name>', 'the CEL environment').choices(PROFILES).default('kubernetes'),
    )
    .option('--kubernetes <version>', 'the version to emulate, 1.30 to 1.38')
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('cel', (expression: string | undefined, options: CelOptions) =>
        run(cli.io, expression, options),
      ),
    )
}

function collect(value: string, before: readonly string[]): string[] {
  return [...before, value]
}

async function run(io: Io, expression: string | undefined, options: CelOptions): Promise<ExitCode> {
  const minor = options.kubernetes === undefined ? {} : { minor: readMinor(options.kubernetes) }
  const files = listInputFiles(options)
  if (expression === undefined) {
    rejectUnusedOptions(options, files)
    const session = await CelSession.open({ now: Date.now, ...minor })
    io.runUntilStopped()
    return evaluateLines(io, session, options.profile).catch((thrown: unknown) => {
      if (io.signal.aborted) return 1
      throw thrown
    })
  }
  const request = await createRequest(io, expression, options, files)
  const session = await CelSession.open({ now: Date.now, ...minor })
  const answer = session.run(request)
  print(io, options.output, toData(answer), () => formatResult(io, expression, answer))
  return answer.record.phase === 'ok' && answer.variables.length === 0 ? 0 : 1
}

type Files = readonly { name: InputName; file: string }[]

function listInputFiles(options: CelOptions): Files {
  const { object, oldObject, request, params, namespaceObject } = options
  const given = { object, oldObject, request, params, namespaceObject }
  // The names of the options are those of the inputs.
  return (Object.keys(given) as InputName[]).flatMap((name) => {
    const file = given[name]
    return file === undefined ? [] : [{ name, file }]
  })
}

/** Rejects options that would have no effect in NDJSON mode, where each line has its inputs. */
function rejectUnusedOptions({ output, ...options }: CelOptions, files: Files): void {
  if (files.length > 0 || options.var.length > 0 || output !== 'text') {
    throw badInput(
      'inputs, --var and --output require an expression argument; NDJSON lines have their own',
    )
  }
}

async function createRequest(
  io: Io,
  expr: string,
  { profile, kubernetes, var: texts }: CelOptions,
  files: Files,
): Promise<CelRequest> {
  if (kubernetes !== undefined && profile !== 'kubernetes') {
    throw badInput('--kubernetes requires --profile kubernetes')
  }
  const variables = texts.map(parseVariable)
  if (profile !== 'spec') {
    const input = files.length === 0 ? {} : { input: await readInput(io, files) }
    return { profile, expr, variables, ...input }
  }
  if (files.length > 0 || variables.length > 0) {
    throw badInput(
      '--profile spec does not support inputs or --var; NDJSON lines can bind variables',
    )
  }
  const nothing = { vars: {}, bindings: {}, container: '', functions: [] }
  return { profile, expr, ...nothing, disableCheck: false, checkOnly: false }
}

async function readInput(io: Io, files: Files): Promise<Input> {
  if (files.filter(({ file }) => file === '-').length > 1) {
    throw badInput('only one input can be read from standard input')
  }
  const input: Partial<Record<InputName, JsonValue>> = {}
  for (const { name, file } of files) input[name] = await readObject(io, file)
  return input
}

function parseVariable(text: string): PolicyVariable {
  const match = /^\s*([A-Za-z_]\w*)\s*=(.*)$/s.exec(text)
  if (match === null) throw badInput(`--var: expected name=expression, got ${JSON.stringify(text)}`)
  const [, name = '', expr = ''] = match
  return { name, expr }
}

function readMinor(version: string): number {
  const minor = /^v?1\.(\d{1,3})$/.exec(version)?.[1]
  if (minor === undefined) throw badInput(`--kubernetes: expected a version such as 1.33`)
  return Number(minor)
}

/** The JSON or YAML output: the record, plus any compile issues in structured form. */
function toData({ record, issues, variables }: CelEvaluation): unknown {
  const placed = (all: CelEvaluation['issues']) =>
    all.map(({ line, column, offset, message }) => ({ line, column, offset, message }))
  return {
    ...record,
    ...(issues.length === 0 ? {} : { issues: placed(issues) }),
    ...(variables.length === 0
      ? {}
      : {
          variables: variables.map((each) => ({
            name: each.name,
            error: each.error,
            issues: placed(each.issues),
          })),
        }),
  }
}

const HELP = `
Profiles: kubernetes is the API server's environment; kyverno is that of an image policy, without
cluster, registry, network and random functions; spec is cel-go with all of its extensions.

Without --kubernetes, an expression has the libraries of 1.37, and gives the same result and cost as
in a policy. docs/reference/limits.md#kubernetes-versions lists how each version differs.

If you give any input, the other inputs are null. If you give none, no name is bound. YAML is read
as kubectl sends it, so 1.0 is an int in YAML and a double in JSON.

NDJSON: each line is an object, and each result is a line in the same order.
  in   {expr, input?: {object, oldObject, request, params, namespaceObject},
        variables?: [{name, expr}], profile?}
       {profile: spec, expr, vars?: {name: type}, bindings?: {name: value}, container?,
        disableCheck?}
  out  {phase, type, value, cost, varCost, error}, phase ok, parse, check, program, eval, or input
       for an invalid request line. Values have their type: {int: "1"}, {list: [...]}

Exit codes: 0 a value, 1 an error of the expression or of a variable, 2 bad input. With NDJSON: 0
every line was answered, even with an error, 1 interrupted, 2 a line could not be used.

Examples:
  $ countersign cel '1 + 1 == 2'
  $ countersign cel 'object.spec.replicas <= 5' --object deployment.yaml
  $ countersign cel 'variables.images.all(i, i.contains("@"))' --object pod.yaml \\
      --var 'images=object.spec.containers.map(c, c.image)'
  $ kubectl get pod web -o yaml | countersign cel 'object.?spec.?hostNetwork' --object - -o json
  $ countersign cel --kubernetes 1.31 < expressions.ndjson
`

/** Formats a result for `--output text`: the value or the errors, then type and cost. */
function formatResult(io: Io, expression: string, answer: CelEvaluation): string {
  const { record, variables } = answer
  const lines = variables.flatMap(({ name, source, error, issues }) => [
    io.colors.bold(`variables.${name}`),
    describeFailingField(io, source, error, issues),
  ])
  lines.push(resultText(io, expression, answer))
  const facts = [
    record.type,
    record.cost === undefined ? undefined : `cost ${record.cost}`,
    record.varCost === undefined ? undefined : `variables ${record.varCost}`,
  ].filter((fact) => fact !== undefined)
  if (facts.length > 0) lines.push(io.colors.dim(facts.join(', ')))
  return `${lines.join('\n')}\n`
}

function resultText(io: Io, expression: string, { record, issues, fault }: CelEvaluation): string {
  if (record.value !== undefined) return io.colors.bold(formatValue(record.value))
  // The variable's own errors are already printed above.
  const named = hasFault(fault, 'uncompiled')
  const error = named ? 'a variable it uses cannot be compiled' : (record.error ?? '')
  return describeFailingField(io, expression, error, issues)
}

function describeFailingField(
  io: Io,
  source: string,
  error: string,
  issues: readonly Issue[],
): string {
  const { red } = io.colors
  if (issues.length === 0) return `${red('error:')} ${error}`
  return formatIssues(source, issues).replaceAll(/^ERROR:/gm, red('ERROR:'))
}

/** Output is buffered up to this many characters. */
const BATCH_CHARS = 64 * 1024

/**
 * Evaluates NDJSON requests from standard input and writes one record per line, in order. A
 * malformed line yields a record with phase `input` and does not stop the run, but makes the exit
 * code 2; an expression that merely fails does not.
 */
async function evaluateLines(io: Io, session: CelSession, profile: Profile): Promise<ExitCode> {
  let bad = 0
  let count = 0
  for await (const lines of readLines(io.input, CEL_MAX_LINE_BYTES)) {
    let batch = ''
    for (const line of lines) {
      refuseInterrupted(io.signal)
      const record = answer(line, session, profile)
      count++
      if (record.phase === 'input') bad++
      batch += `${JSON.stringify(record)}\n`
      if (batch.length < BATCH_CHARS) continue
      io.out(batch)
      batch = ''
      await io.drained()
    }
    if (batch !== '') io.out(batch)
    await io.drained()
  }
  if (bad === 0) return 0
  io.err(`countersign cel: ${bad} of ${count} lines could not be used\n`)
  return 2
}

function answer(line: Line, session: CelSession, profile: Profile): CelRecord {
  if ('error' in line) return { phase: 'input', error: line.error }
  try {
    return session.run(toCelRequest(parseJson(line.text), profile)).record
  } catch (thrown) {
    // An invalid line must not stop the remaining ones.
    return { phase: 'input', error: toAdmissionError(thrown, 'reading a line').message }
  }
}
