import { Command } from 'commander'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import { counted } from '#shared/numbers.ts'
import { formatTable } from '#shared/tools/reports/terminal/layout.ts'
import { startEnvironment } from './environment.ts'
import { type Detail, formatScenario, toScenarioData } from './report.ts'
import { runScenario, type Scenario, type ScenarioResult } from './scenario.ts'
import { ATTACKS } from './scenarios/attacks.ts'
import { OUTAGES } from './scenarios/outages.ts'
import { POLICIES } from './scenarios/policies.ts'
import { SIGNATURES } from './scenarios/signatures.ts'
import { WORKLOADS } from './scenarios/workloads.ts'

interface DemoOptions {
  scenario?: string[]
  verbose?: true
  output: Format
}

/** These scenarios run first and are printed in full by default. */
const FEATURED = ['signed', 'unsigned', 'deployment', 'forged-outcome']

export const SCENARIOS = [...SIGNATURES, ...WORKLOADS, ...POLICIES, ...ATTACKS, ...OUTAGES].sort(
  (a, b) => Number(FEATURED.includes(b.name)) - Number(FEATURED.includes(a.name)),
)

/** `countersign demo` runs end-to-end scenarios against in-process emulators. */
export function demoCommand(cli: Cli): Command {
  return new Command('demo')
    .description('Run admission scenarios against an embedded registry, KMS and API server.')
    .option('-s, --scenario <name...>', 'run only these scenarios, and print them in full')
    .option('-v, --verbose', 'print every scenario in full; with --scenario, also the HTTP bodies')
    .addOption(formatOption())
    .addHelpText('after', formatHelp())
    .action(
      cli.action('demo', async (options: DemoOptions) =>
        runDemo(cli.io, selectScenarios(options.scenario), options),
      ),
    )
}

function selectScenarios(names: readonly string[] | undefined): readonly Scenario[] {
  if (names === undefined) return SCENARIOS
  const known = SCENARIOS.map(({ name }) => name)
  const unknown = names.filter((name) => !known.includes(name))
  if (unknown.length > 0) {
    const message = `unknown scenario ${unknown.join(', ')}; choose from ${known.join(', ')}`
    throw new CommandError(message)
  }
  return SCENARIOS.filter(({ name }) => names.includes(name))
}

/** Runs the scenarios in a new environment and prints them. Returns 1 if any check fails. */
export async function runDemo(
  io: Io,
  scenarios: readonly Scenario[],
  options: DemoOptions,
): Promise<ExitCode> {
  const started = performance.now()
  const isText = options.output === 'text'
  const env = await startEnvironment()
  try {
    if (isText) io.out(`${env.description.map(io.colors.dim).join('\n')}\n\n`)
    const results: ScenarioResult[] = []
    for (const scenario of scenarios) {
      refuseInterrupted(io.signal)
      const result = await runScenario(scenario, env)
      if (isText) io.out(formatScenario(io, result, chooseDetail(result, options)))
      results.push(result)
    }
    const ok = results.every((result) => result.ok)
    const ms = Math.round(performance.now() - started)
    const data = { ok, ms, scenarios: results.map(toScenarioData) }
    const gap = options.scenario || options.verbose ? '' : '\n'
    print(io, options.output, data, () => gap + formatSummary(io, results, ms))
    return ok ? 0 : 1
  } finally {
    await env.close()
  }
}

function chooseDetail({ name, ok }: ScenarioResult, { scenario, verbose }: DemoOptions): Detail {
  if (scenario && verbose) return 'bodies'
  return scenario || verbose || !ok || FEATURED.includes(name) ? 'steps' : 'heading'
}

function formatSummary(io: Io, results: readonly ScenarioResult[], ms: number): string {
  const { bold, green, red } = io.colors
  const failed = results.filter(({ ok }) => !ok).map(({ name }) => name)
  const total = counted(results.length, 'scenario')
  const summary =
    failed.length === 0
      ? green(`${total} passed in ${(ms / 1000).toFixed(1)} s.`)
      : red(`${failed.length} of ${total} failed: ${failed.join(', ')}`)
  return `${bold(summary)}

Next:
  countersign demo --verbose    print every scenario in full
  countersign init --local-key  create a project with a test key
  countersign dev               serve its webhooks on this machine
`
}

function formatHelp(): string {
  return `
Scenarios:
${formatTable(SCENARIOS.map(({ name, title }) => ['', name, title])).join('\n')}

Exit codes: 0 all scenarios passed, 1 a scenario failed, 2 bad usage.

Examples:
  $ countersign demo
  $ countersign demo --scenario unsigned forged-outcome --verbose
  $ countersign demo --output json
`
}
