import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode, Format, Io } from '#cli/common/io.ts'
import { confirm } from '#cli/common/output/confirm.ts'
import { joinField, print } from '#cli/common/output/print.ts'
import { AdmissionError } from '#shared/errors.ts'
import { counted } from '#shared/numbers.ts'

export interface CommonFlags {
  config: string
  kubeconfig?: string
  yes?: true
  dryRun?: true
  output: Format
}

/** What a command will do for one cluster. With an `error`, that is nothing. */
export interface Plan {
  cluster: string
  context: string
  /** What is known of the cluster, for the heading. */
  facts: string[]
  changes: string[]
  warnings: string[]
  error?: string
  /** Makes the changes, and may add warnings. Throws `AdmissionError`. */
  apply?: () => Promise<void>
}

interface Words {
  /** Of a cluster whose changes were made. */
  done: string
  ask: (count: string) => string
  /** What to do after the changes to these clusters. */
  next: (changed: readonly string[]) => string
}

/** Shows the plans, asks, and applies one after the other. A failure does not stop the others. */
export async function carryOut(
  io: Io,
  plans: readonly Plan[],
  flags: CommonFlags,
  words: Words,
): Promise<ExitCode> {
  const isText = flags.output === 'text'
  const pending = plans.filter(({ error, changes }) => error === undefined && changes.length > 0)
  const asks = pending.length > 0 && !flags.yes && !flags.dryRun
  const shown = plans.map((plan) => formatPlan(io, plan)).join('')
  if (isText) print(io, 'text', plans, () => shown)
  else if (asks) print({ ...io, out: io.err }, 'text', plans, () => shown)
  const count = counted(pending.length, 'cluster')
  const answer = asks ? await confirm(io, `\n${words.ask(count)}`) : true
  if (!answer)
    throw new CommandError(
      `nothing was changed${answer === undefined ? ': there is no terminal to ask on, so confirm with --yes' : ''}`,
    )

  const applied: Plan[] = []
  if (isText && !flags.dryRun && pending.length > 0) io.out('\n')
  for (const plan of flags.dryRun ? [] : pending) {
    if (io.signal.aborted) break
    const known = plan.warnings.length
    await noteFailure(plan, async () => plan.apply?.())
    applied.push(plan)
    const word = plan.error === undefined ? io.colors.green(words.done) : io.colors.red('failed')
    if (isText)
      print(io, 'text', plan, () =>
        formatLines(io, { ...plan, changes: [], warnings: plan.warnings.slice(known) }, word),
      )
  }
  const clusters = plans.map(({ apply: _, facts, ...plan }, at) => ({
    ...plan,
    status: getStatus(
      plan,
      applied.some((each) => each === plans[at]),
    ),
  }))
  const changed = clusters.filter(({ status }) => status === 'changed').map((each) => each.cluster)
  print(io, flags.output, { clusters }, () =>
    changed.length > 0 ? `\n${words.next(changed)}\n` : '',
  )
  refuseInterrupted(io.signal)
  return clusters.some(({ status }) => status === 'failed') ? 2 : 0
}

function getStatus({ error, changes }: Pick<Plan, 'error' | 'changes'>, isApplied: boolean) {
  if (error !== undefined) return 'failed'
  if (changes.length === 0) return 'unchanged'
  return isApplied ? 'changed' : 'planned'
}

/** Runs a step for a cluster, and records its failure in the plan. */
export async function noteFailure(plan: Plan, step: () => Promise<void>): Promise<void> {
  try {
    await step()
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    const details = thrown.errors.map((each) => joinField(each).message)
    plan.error =
      details.length === 0 ? thrown.message : `the config would be invalid: ${details.join('; ')}`
  }
}

function formatPlan(io: Io, plan: Plan): string {
  if (plan.error !== undefined)
    return formatLines(io, { ...plan, changes: [], warnings: [] }, io.colors.red('failed'))
  const context = plan.context === plan.cluster ? [] : [`context ${plan.context}`]
  const unchanged = plan.changes.length === 0 ? [io.colors.green('unchanged')] : []
  return formatLines(io, plan, [...unchanged, ...context, ...plan.facts].join(', '))
}

function formatLines(
  { colors }: Io,
  { cluster, changes, warnings, error }: Plan,
  heading: string,
): string {
  const lines = [
    ...changes,
    ...warnings.map((warning) => `${colors.yellow('warning:')} ${warning}`),
    ...(error === undefined ? [] : [`${colors.red('error:')} ${error}`]),
  ]
  return `${colors.bold(cluster)}${heading && `: ${heading}`}\n${lines.map((line) => `  ${line}\n`).join('')}`
}
