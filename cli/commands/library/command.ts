import { Command } from 'commander'
import { badInput } from '#cli/common/errors.ts'
import { repeatable } from '#cli/common/flags.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { type BuiltinLibrary, findLibrary, LIBRARIES } from '#cli/common/library/libraries.ts'
import { listParams, renderLibrary } from '#cli/common/library/manifests.ts'
import { BUILTIN_PREFIX } from '#cli/common/library/source.ts'
import { NAMESPACE_NAME_LABEL } from '#shared/policy/selector.ts'
import type { LabelSelector } from '#shared/policy/types.ts'
import { type Control, getPolicyName } from '#shared/tools/controls/control.ts'
import { SAFE_NAMESPACES } from '#shared/tools/webhook/selectors.ts'

interface LibraryFlags {
  action?: string[]
  param?: string[]
  skip?: string[]
  onlyNamespace?: string[]
  excludeNamespace?: string[]
  safeSelectors: boolean
}

const ACTIONS = ['Deny', 'Warn', 'Audit']

/** A first apply must not keep the Pods of running workloads from being replaced. */
const DEFAULT_ACTIONS = ['Warn', 'Audit']

const NAMESPACE_NAME = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/

export function libraryCommand(cli: Cli): Command {
  return new Command('library')
    .description('Print a built-in policy library with its bindings, for kubectl apply.')
    .argument('[name]', 'the library; without one, all are listed')
    .addOption(repeatable('--action <action>', 'Deny, Warn or Audit (default: Warn and Audit)'))
    .addOption(repeatable('--param <key=list>', 'set a param to a comma-separated list'))
    .addOption(repeatable('--skip <policy>', 'leave out this policy, by name or control id'))
    .addOption(repeatable('--only-namespace <name>', 'check only this namespace'))
    .addOption(repeatable('--exclude-namespace <name>', 'do not check this namespace'))
    .option(
      '--no-safe-selectors',
      'do not exclude kube-system, kube-node-lease and break-glass namespaces',
    )
    .addHelpText('after', HELP)
    .action(
      cli.action('library', async (name: string | undefined, flags: LibraryFlags) =>
        name === undefined ? listLibraries(cli.io, flags) : printLibrary(cli.io, name, flags),
      ),
    )
}

function listLibraries(io: Io, { safeSelectors, ...flags }: LibraryFlags): ExitCode {
  if (!safeSelectors || Object.keys(flags).length > 0)
    throw badInput('the options need the name of a library; "countersign library" lists them')
  for (const { name, description, controls } of LIBRARIES)
    io.out(`${name.padEnd(16)}${controls.length} controls  ${description}\n`)
  return 0
}

function printLibrary(io: Io, name: string, flags: LibraryFlags): ExitCode {
  const library = findLibrary(name.replace(BUILTIN_PREFIX, ''))
  const controls = chooseControls(library, flags.skip ?? [])
  const actions = parseActions(flags.action ?? DEFAULT_ACTIONS)
  const params = parseParams(flags.param ?? [], controls)
  const namespaceSelector = createSelector(flags)
  io.out(renderLibrary({ ...library, controls }, { actions, lists: params, namespaceSelector }))
  const note = (text: string) => io.err(`countersign library: ${text}\n`)
  if (flags.action === undefined)
    note('the bindings only warn and audit; use --action Deny to enforce the policies')
  for (const { id, param } of controls) {
    if (param?.isRequired && !/[^,\s]/.test(params.get(param.key) ?? ''))
      note(`${id} checks nothing until you give --param ${param.key}=LIST`)
  }
  return 0
}

function chooseControls({ name, controls }: BuiltinLibrary, skip: readonly string[]): Control[] {
  const skipped = skip.map((typed) => {
    const found = controls.find(
      (each) => each.id === typed.toUpperCase() || getPolicyName(each) === typed,
    )
    if (found) return found
    throw badInput(`--skip ${typed}: no policy of ${name} has this name or control id`)
  })
  const chosen = controls.filter((each) => !skipped.includes(each))
  if (chosen.length === 0) throw badInput('--skip leaves no policy to print')
  return chosen
}

function parseActions(typed: readonly string[]): string[] {
  const actions = typed
    .flatMap((each) => each.split(','))
    .map((word) => {
      const action = ACTIONS.find((each) => each.toLowerCase() === word.toLowerCase())
      if (action) return action
      throw badInput(`--action ${word}: expected one of ${ACTIONS.join(', ')}`)
    })
  if (actions.includes('Deny') && actions.includes('Warn'))
    throw badInput('--action: the API server refuses Deny together with Warn; choose one')
  return [...new Set(actions)]
}

function parseParams(typed: readonly string[], controls: readonly Control[]): Map<string, string> {
  const keys = listParams(controls).map(({ key }) => key)
  const params = new Map<string, string>()
  for (const each of typed) {
    const [key = '', list] = each.split(/=(.*)/s)
    if (keys.length === 0) throw badInput(`--param ${each}: these policies have no params`)
    if (list === undefined || !keys.includes(key))
      throw badInput(`--param ${each}: expected KEY=LIST, with one of ${keys.join(', ')}`)
    params.set(key, params.has(key) ? `${params.get(key)},${list}` : list)
  }
  return params
}

function createSelector(flags: LibraryFlags): LabelSelector | undefined {
  const { onlyNamespace = [], excludeNamespace = [], safeSelectors } = flags
  const invalid = [...onlyNamespace, ...excludeNamespace].find((name) => !NAMESPACE_NAME.test(name))
  if (invalid !== undefined)
    throw badInput(`${JSON.stringify(invalid)} is not a namespace name; give one name per option`)
  const select = (operator: 'In' | 'NotIn', values: string[]) =>
    values.length > 0 ? [{ key: NAMESPACE_NAME_LABEL, operator, values }] : []
  const exclusions = [
    ...((safeSelectors && SAFE_NAMESPACES.matchExpressions) || []),
    ...select('NotIn', excludeNamespace),
  ]
  const excluded = onlyNamespace.find((name) =>
    exclusions.some(({ values }) => values?.includes(name)),
  )
  if (excluded !== undefined) {
    throw badInput(
      `--only-namespace ${excluded} is also excluded; see --exclude-namespace and --no-safe-selectors`,
    )
  }
  const matchExpressions = [...select('In', onlyNamespace), ...exclusions]
  return matchExpressions.length > 0 ? { matchExpressions } : undefined
}

const HELP = `
"countersign scan --library builtin:NAME" evaluates the same policies, with the action Deny.
See docs/reference/library.md.

Examples:
  $ countersign library restricted | kubectl apply -f -
  $ countersign library baseline --action Deny --exclude-namespace monitoring | kubectl apply -f -
  $ countersign library good-practices --param allowedRegistries=ghcr.io/shop > library.yaml
`
