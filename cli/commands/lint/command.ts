import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { outputFileOption, writeOutput } from '#cli/common/output/file.ts'
import { describeRepeats, describeWithoutPlace, formatOption } from '#cli/common/output/print.ts'
import { escapeOutput, getSafeIo } from '#cli/common/output/terminal.ts'
import { describeManualFolder, packageVersion } from '#cli/common/package.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import type { TextFile } from '#cli/files/read.ts'
import { isRecord, type JsonValue, stringifyJson } from '#shared/json.ts'
import { counted } from '#shared/numbers.ts'
import { autogenStatus } from '#shared/policy/compile/autogen-status.ts'
import { isPolicyKind, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, own } from '#shared/policy/document/shape.ts'
import { isImagePolicy } from '#shared/policy/types.ts'
import { groupRepeated } from '#shared/tools/grouped.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { withLineEnds } from '#shared/tools/reports/chunks.ts'
import { fileLocation, sarifMessage, writeSarif } from '#shared/tools/reports/sarif.ts'
import type { LintDiagnostic, LintResult } from './diagnostics.ts'
import { formatFix, joinFix } from './finding.ts'
import { lintPaths } from './paths.ts'

const FORMATS = ['text', 'json', 'yaml', 'sarif'] as const

interface LintOptions {
  config?: string
  outputFile?: string
  strict?: true
  verbose?: true
  output: (typeof FORMATS)[number]
}

export function lintCommand(cli: Cli): Command {
  return new Command('lint')
    .description(
      'Check policies, exceptions and the config, and report each error and warning with its line.',
    )
    .argument('[path...]', "files and folders (default: the config's policies)")
    .addOption(configOption('optional'))
    .option('--strict', 'treat warnings as errors')
    .option('-v, --verbose', 'list each field that Kyverno would ignore')
    .addOption(formatOption(FORMATS))
    .addOption(outputFileOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('lint', (paths: string[], options: LintOptions, command: Command) =>
        lint(cli.io, paths, options, command.getOptionValueSource('config') === 'default'),
      ),
    )
}

async function lint(
  io: Io,
  paths: readonly string[],
  { config, strict, verbose, output, outputFile }: LintOptions,
  isNearest: boolean,
): Promise<ExitCode> {
  const result = await lintPaths(paths, config, isNearest)
  const { notes, kyvernoNotes } = result
  for (const { path, message, fix } of verbose ? [...notes, ...kyvernoNotes] : notes)
    io.err(`note: ${path}: ${message}\n${formatFix(fix)}`)
  if (!verbose && kyvernoNotes.length > 0) {
    const fields = counted(kyvernoNotes.length, 'field')
    io.err(
      `note: Kyverno would ignore ${fields} that Countersign enforces (--verbose says where)\n`,
    )
  }
  if (result.namesManual) io.err(`${describeManualFolder()}\n`)
  const diagnostics = strict ? result.diagnostics.map(asError) : result.diagnostics
  const errors = diagnostics.filter(({ severity }) => severity === 'error').length
  const counts = { errors, warnings: diagnostics.length - errors }
  // The report is the documents, so diagnostics go to standard error.
  const shown = getSafeIo(io, diagnostics)
  if (output === 'yaml') io.err(escapeOutput(shown, lines(shown, diagnostics, result)))
  const report = (to: Io): string => {
    switch (output) {
      case 'json':
        return `${JSON.stringify({ ...getSummary(result), ...counts, findings: diagnostics.map(joinFix) }, null, 2)}\n`
      case 'sarif':
        return toSarif(diagnostics.map(joinFix))
      case 'yaml':
        return withStatus(result.files).map(kubernetesYaml).join('---\n')
      case 'text':
        return lines(to, diagnostics, result)
    }
  }
  const inputs = [...result.files.map(({ file }) => file), ...(config ? [config] : [])]
  await refuseOverwrite(outputFile ? [outputFile] : [], inputs)
  await writeOutput(shown, outputFile, (to) => [report(to)])
  return errors === 0 ? 0 : 1
}

function asError(diagnostic: LintDiagnostic): LintDiagnostic {
  return { ...diagnostic, severity: 'error' }
}

function getSummary({ files, policies }: LintResult) {
  return { files: files.length, policies: policies.size }
}

/** Formats a compiler-style line and the fix of each diagnostic, once for many alike, and a summary. */
function lines(io: Io, diagnostics: readonly LintDiagnostic[], result: LintResult): string {
  const { red, yellow, green } = io.colors
  const getKey = (each: LintDiagnostic) =>
    `${each.severity} ${each.path} ${describeWithoutPlace(joinFix(each))}`
  const texts = groupRepeated(diagnostics, getKey).map(([first, ...others]) => {
    const { severity, path, message, fix } = first
    const places = others.map((each) => ({ path: formatPlace(each) }))
    const rest = places.length > 0 ? `  ${describeRepeats(places)}\n` : ''
    const word = severity === 'error' ? red('error') : yellow('warning')
    const text = path === '' ? message : `${path}: ${message}`
    return `${formatPlace(first)}: ${word}: ${text.replaceAll(/\s*\n\s*/g, ' ')}\n${formatFix(fix)}${rest}`
  })
  const errors = diagnostics.filter(({ severity }) => severity === 'error').length
  const verdict = errors === 0 ? green('no errors') : red(counted(errors, 'error'))
  const { files, policies } = getSummary(result)
  const looked = `${counted(files, 'file')}, ${counted(policies, 'policy', 'policies')}`
  return `${texts.join('')}${looked}: ${verdict}, ${counted(diagnostics.length - errors, 'warning')}\n`
}

function formatPlace({ file, line, column }: LintDiagnostic): string {
  return line > 0 ? `${file}:${line}:${column}` : file
}

function toSarif(diagnostics: readonly LintDiagnostic[]): string {
  const tool = { name: 'countersign lint', version: packageVersion() }
  const rules = [...new Set(diagnostics.map(({ code }) => code))].sort().map((id) => ({ id }))
  const results = diagnostics.map(({ code, severity, file, line, column, path, message }) => ({
    ruleId: code,
    level: severity,
    message: sarifMessage(path === '' ? message : `${path}: ${message}`),
    locations: [fileLocation({ file, line, column })],
  }))
  return [...withLineEnds(writeSarif({ tool, rules, results }))].join('')
}

/**
 * The policies in these files as the API server would store them: with the CRD's defaults and
 * the `status.autogen` that Kyverno writes. The rest of the status, such as whether webhooks are
 * configured, depends on the cluster and is omitted.
 */
function withStatus(files: readonly TextFile[]): object[] {
  return files.flatMap(({ text }) =>
    readDocuments(text).documents.flatMap((document) =>
      listObjects(document, new Diagnostics()).flatMap(({ value }) => {
        const isPolicy = String(own(value, 'apiVersion')).startsWith(`${POLICY_GROUP}/`)
        const kind = own(value, 'kind')
        if (!isPolicy || typeof kind !== 'string' || !isPolicyKind(kind)) return []
        // The document is JSON. The round trip drops the int/double distinction, which YAML output
        // does not need.
        const policy = JSON.parse(stringifyJson(value as JsonValue)) as Record<string, unknown>
        return [
          {
            ...policy,
            ...(isImagePolicy({ kind }) && getSpec(policy)),
            status: { autogen: autogenStatus(policy) },
          },
        ]
      }),
    ),
  )
}

function getSpec(policy: Record<string, unknown>): object {
  const { spec } = policy
  return isRecord(spec) ? { spec: withDefaults(spec) } : {}
}

/** The only defaults that the schema itself has. */
function withDefaults(spec: Record<string, unknown>): Record<string, unknown> {
  const given = own(spec, 'validationConfigurations')
  const defaults = { mutateDigest: true, verifyDigest: true, required: true }
  return { ...spec, validationConfigurations: { ...defaults, ...(isRecord(given) ? given : {}) } }
}

const HELP = `
Policies and exceptions are read as \`countersign build\` reads them, with the config's keys,
credentials and trusted roots. References between the config and its policies are checked too,
unless --config is used with paths other than its policy folder.

Warnings are about valid but suspicious things: globs and resources that match nothing, fields that
do not exist or have no effect, gaps in what a policy covers, identities that a stranger can sign
with, and mutations that break a pinned image. What cannot work is an error in a policy that denies,
and a warning in a trial.

Notes never fail the command. One note counts the fields that Countersign enforces and Kyverno
ignores. A config gets one for keys that have no effect. An exception gets one if it exempts every
image from default deny, and without a config also if it may apply outside its namespace.

A folder with a config in it is checked as a project: the config, its policies, and its test files.
Deployment templates and other files outside the policy folder are skipped.

-o yaml prints every readable policy with its status.autogen, which holds the policies generated for
Pod controllers. Findings then go to stderr. -o sarif is for code scanning, such as GitHub's.

Exit codes: 0 no errors, 1 errors (with --strict also warnings), 2 something could not be read.

Examples:
  $ countersign lint
  $ countersign lint infra/policies --strict
  $ countersign lint policies/signed.yaml exceptions/ --config infra/countersign.yaml
  $ countersign lint -o sarif > lint.sarif
  $ countersign lint policies/signed.yaml -o yaml 2>/dev/null
`
