import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { Command, InvalidArgumentError, Option } from 'commander'
import { badInput } from '#cli/common/errors.ts'
import { readTextOrEmpty } from '#cli/common/gitops/mentions.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import { createProgressReporter } from '#cli/common/output/progress.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { escapePlain } from '#cli/common/output/terminal.ts'
import { isThere } from '#cli/files/folders.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { type NewContent, writeWhole } from '#cli/files/write.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { isNamespace } from '#shared/policy/names.ts'
import { listHints } from '#shared/tools/migrate/hints.ts'
import { inOrder, migrate } from '#shared/tools/migrate/migration.ts'
import type { MigrationOptions, MigrationStep, SourceVersion } from '#shared/tools/migrate/plan.ts'
import { formatNote, HEADER_START } from '#shared/tools/migrate/policy.ts'
import { describeWideExceptions } from '#shared/tools/migrate/wide-exceptions.ts'
import { readContext } from './context.ts'
import { type Inputs, listInputs, readSources } from './inputs.ts'
import { adviseOnVariables, listFlags } from './pipes.ts'
import { describeRules, formatReport } from './report.ts'
import { checkRendered } from './unrendered/check.ts'
import { reportControllers } from './unrendered/controllers.ts'

interface MigrateOptions extends MigrationOptions {
  out: string
  overwrite?: true
  dryRun?: true
  output: Format
}

/** `countersign migrate`: writes image policies and tests for the policies of other verifiers. */
export function migrateCommand(cli: Cli): Command {
  const noMatch = new Option(
    '--unmatched <action>',
    "policy-controller's no-match-policy (default: that of its ConfigMap, or deny)",
  ).choices(['deny', 'warn', 'allow'])
  return new Command('migrate')
    .description('Translate policies of Kyverno, policy-controller and Connaisseur.')
    .argument('<path...>', 'files and folders, or - for standard input')
    .option('--out <folder>', 'where policies/ and tests/ are written', 'migrated')
    .option('--overwrite', 'overwrite existing files')
    .option('--dry-run', 'write nothing')
    .option('--validate', "also translate Kyverno's validate rules")
    .option('-n, --namespace <name>', 'namespace for a Kyverno Policy that has none')
    .option(
      '--kyverno-version <version>',
      'Kyverno version that runs the policies, such as 1.18',
      versionParser([1], '1.18'),
    )
    .addOption(
      new Option(
        '--exception-namespace <name>',
        "write the exceptions of Kyverno's --exceptionNamespace, or of '*'",
      )
        .argParser(parseExceptionNamespace)
        .conflicts('ignoreExceptions'),
    )
    .option('--ignore-exceptions', 'write no exceptions, because Kyverno has them turned off')
    .option(
      '--connaisseur-version <version>',
      'Connaisseur version that uses the values, such as 3.3',
      versionParser([2, 3], '3.3'),
    )
    .addOption(noMatch)
    .option(
      '--newest-attestation',
      "accept that Kyverno's conditions see only the newest attestation",
    )
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('migrate', (paths: string[], options: MigrateOptions, command: Command) =>
        run(cli.io, paths, options, listFlags(command)),
      ),
    )
}

async function run(
  io: Io,
  paths: readonly string[],
  options: MigrateOptions,
  flags: readonly string[],
): Promise<ExitCode> {
  const { out, dryRun = false } = options
  const checked = checkRendered(listInputs(paths), flags)
  if ('refusal' in checked) {
    io.err(escapePlain(`countersign migrate: ${checked.refusal}\n`))
    return 2
  }
  const { inputs } = checked
  const { sources, migration } = await translate(io, inputs, options, flags).finally(() =>
    io.status?.(''),
  )
  const { rules } = migration
  const notes = inOrder([...checked.notes, ...sources.notes, ...migration.notes])
  if (migration.policies.length === 0 && !notes.some(({ level }) => level !== 'note')) {
    const lines = [
      ...notes.map(formatNote),
      ...describeWideExceptions(migration.wideExceptions),
      ...describeRules(rules, options),
    ]
    io.err(lines.map((line) => `${line}\n`).join(''))
    throw badInput(
      `found no ClusterPolicy or Policy with ${options.validate ? 'rules' : 'verifyImages'}, no ClusterImagePolicy and no values of Connaisseur`,
    )
  }
  const files = migration.files.map(([name, content]) => ({ file: path.join(out, name), content }))
  if (!dryRun) {
    await refuseOverwrite(
      files.map(({ file }) => file),
      inputs.files.map(({ name }) => name),
    )
    await writeWhole(options.overwrite ? files : await refuseChanges(files))
  }
  const inOut = <T extends { file: string }>(each: T) => ({
    ...each,
    file: path.join(out, each.file),
  })
  const [policies, exceptions] = [migration.policies.map(inOut), migration.exceptions.map(inOut)]
  const complete = notes.every(({ level }) => level === 'note')
  const hints = [
    ...adviseOnVariables(notes, inputs.files, flags),
    ...listHints(sources.origins, migration, options),
    ...(await adviseOnEarlierFiles(
      out,
      files.map(({ file }) => file),
    )),
  ]
  const report = { policies, exceptions, rules, notes, hints }
  print(io, options.output, { complete, written: !dryRun, ...report }, () =>
    formatReport(report, options),
  )
  return complete ? 0 : 1
}

async function translate(
  io: Io,
  inputs: Inputs,
  options: MigrateOptions,
  flags: readonly string[],
) {
  const progress = createProgressReporter(io)
  const sources = await readSources(io, inputs, progress)
  reportControllers(sources.origins, flags)
  const migration = await migrate(sources.origins, options, {
    ...(await readContext(sources.origins)),
    onProgress: (step, done, total) =>
      progress(() => `${step}: ${numberText(done)} of ${counted(total, ...COUNTED[step])}`),
  })
  return { sources, migration }
}

const COUNTED: Record<MigrationStep, [one: string, several: string]> = {
  translating: ['object', 'objects'],
  checking: ['policy', 'policies'],
}

/** Returns the files so that they replace nothing but their equals. */
async function refuseChanges(files: readonly NewContent[]): Promise<NewContent[]> {
  const checked: NewContent[] = []
  for (const each of files) {
    const found = (await isThere(each.file)) ? await readTextIfThere(each.file) : undefined
    checked.push({ ...each, replaces: found ?? null })
  }
  const changed = checked.filter(
    ({ content, replaces }) => replaces !== null && replaces !== content,
  )
  if (changed.length === 0) return checked
  const more = changed.length > 1 ? ` and ${counted(changed.length - 1, 'other file')}` : ''
  throw badInput(
    `refusing to overwrite ${changed[0]?.file}${more}: use --overwrite, or another --out`,
  )
}

const HELP = `
Reads Kyverno's ClusterPolicy and Policy with verifyImages, policy-controller's ClusterImagePolicy,
and the Helm values of Connaisseur 2 and 3. Keys also come from Secrets and TrustRoots in the input.
Each image policy gets a test whose expected results are those of the original.

With --validate, each validate rule becomes a ValidatingPolicy that admits and denies the same, or
is omitted. CustomResourceDefinitions in the input give the names and types of custom kinds.

A kustomization that changes its policies, or a Helm chart, is refused with the command that
renders it. A rule with a Flux variable is omitted.

Anything that cannot be translated is reported with its file and line, here and in the policy:
  closed   the policy is written, and denies more than the original until you finish it
  omitted  nothing is written for this part, so nothing enforces it
  note     a difference in behavior, or a setting that the config needs

Exit codes: 0 everything is migrated, 1 a part fails closed or is omitted, 2 bad input or usage.

Examples:
  $ countersign migrate kyverno/ --validate --kyverno-version 1.18
  $ kubectl get clusterimagepolicies,trustroots -o yaml | countersign migrate - --unmatched deny
  $ countersign migrate values.yaml --dry-run -o json
`

/**
 * Warns of files that an earlier run wrote and this one does not, because the user would copy them
 * along with the new policies.
 */
async function adviseOnEarlierFiles(out: string, written: readonly string[]) {
  const folder = path.join(out, 'policies')
  const current = new Set(written)
  // The folder does not exist on the first run. Any other error is reported when it is written to.
  const names = await readdir(folder).catch(() => [])
  const earlier = names
    .sort()
    .map((name) => path.join(folder, name))
    .filter((file) => !current.has(file) && readTextOrEmpty(file).startsWith(`# ${HEADER_START}`))
  if (earlier.length === 0) return []
  const them = earlier.length > 1 ? 'them' : 'it'
  return [
    `An earlier run wrote ${counted(earlier.length, 'file')} that this run does not. Delete ${them} before you copy the policies, unless you migrated ${them} from other input: ${earlier.map(quoteForShell).join(' ')}`,
  ]
}

/** Reads an option's value. The major number shows if a chart version was given by mistake. */
function versionParser(majors: readonly number[], example: string) {
  return (text: string): SourceVersion => {
    const [, major, minor] = /^v?(\d+)\.(\d+)(\.\d+)?$/.exec(text) ?? []
    if (majors.includes(Number(major))) return { major: Number(major), minor: Number(minor) }
    throw new InvalidArgumentError(`Expected the version of the app, such as ${example}.`)
  }
}

/** Kyverno takes one namespace. A list or a pattern would equal none, and drop every exception. */
function parseExceptionNamespace(text: string): string {
  if (text === '*' || text === '' || isNamespace(text)) return text
  throw new InvalidArgumentError("Expected the name of one namespace, or '*' for all.")
}
