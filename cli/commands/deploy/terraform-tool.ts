import path from 'node:path'
import * as z from 'zod'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { findFlag, type Job, withScratchFile } from './job.ts'
import { runWithTerminalFallback } from './lambda/run-tool.ts'

/** Terraform says these if it needs an answer and has no terminal. */
const QUESTION =
  /Error asking|error asking|Failed to request input|No value for required variable|Can't ask approval/

const SUMMARY =
  /^(│ )?(Plan:|Apply complete!|Warning:)|^ {2}# .* (will be destroyed|(must|will) be replaced)/

/** Matches Terraform's progress lines for each resource that it reads or changes. */
const PROGRESS =
  /^\S.*: (Refreshing state|Reading|Creating|Modifying|Destroying|Still \w+)\.\.\.|^\S.*: (Read|Creation|Modifications|Destruction) complete after /

/** The flags of `apply` whose value may be the next argument. */
const WITH_VALUE =
  /^--?(backup|deprecation|exclude|exclude-file|json-into|lock-timeout|parallelism|replace|state|state-out|target|target-file|var|var-file)$/

const AUTO_APPROVE = /^--?auto-approve(=true)?$/

const PLAN = z.object({
  configuration: z.object({
    provider_config: z.record(
      z.string(),
      z.object({ name: z.string(), expressions: z.record(z.string(), z.unknown()).default({}) }),
    ),
  }),
  resource_changes: z.array(
    z.object({
      address: z.string().optional(),
      type: z.string(),
      change: z.object({ actions: z.array(z.string()), after: z.unknown() }),
    }),
  ),
})
const RESERVING = z.object({ region: z.string(), reserved_concurrent_executions: z.number() })

/** With one of these, the provider may log in to another account than the environment does. */
const OWN_LOGIN = /^(access_key|assume_role|profile|shared_c)/

/** If both are installed, the one that wrote the lock file goes on, so that the state stays its own. */
export async function chooseProgram({ tools, folder }: Job): Promise<string> {
  const lock = await readTextIfThere(path.join(folder, '.terraform.lock.hcl'))
  const names = lock?.includes('"terraform init"') ? ['terraform', 'tofu'] : ['tofu', 'terraform']
  const found = names.find((name) => tools.find(name) !== undefined)
  if (found !== undefined) return found
  throw new CommandError('neither tofu nor terraform is on the PATH: install one of them')
}

/** Whether the arguments for `apply` end with the file of a plan. */
export function hasSavedPlan(args: readonly string[]): boolean {
  return /^[^-]/.test(args.at(-1) ?? '') && !WITH_VALUE.test(args.at(-2) ?? '')
}

export async function runInit(job: Job, program: string): Promise<void> {
  await runWithTerminalFallback(job, [program, 'init'], { summary: SUMMARY, question: QUESTION })
}

/** Shows the plan if somebody has to approve it, and otherwise its summary and changed outputs. */
export async function runApply(job: Job, program: string): Promise<void> {
  const { io, tools, args } = job
  const fromEnv = `${io.env.TF_CLI_ARGS ?? ''} ${io.env.TF_CLI_ARGS_apply ?? ''}`.split(/\s+/)
  const all = [...fromEnv, ...args]
  if (findFlag(all, '-json', '--json')) return tools.run(program, ['apply', ...args])
  if (!hasSavedPlan(args) && !all.some((each) => AUTO_APPROVE.test(each)))
    return tools.runWithoutProgress(program, ['apply', ...args], PROGRESS)
  const output = { summary: SUMMARY, question: QUESTION }
  const printed = await runWithTerminalFallback(job, [program, 'apply', ...args], output)
  // An output such as `domain_targets` is what the user needs for the next step.
  const [, outputs] = printed.split('\nOutputs:\n')
  if (outputs !== undefined && printed.includes('\nChanges to Outputs:'))
    io.out(`${outputs.trim()}\n`)
}

/** Makes the plan that the apply would make. Undefined if that fails. */
async function readPlan(job: Job, program: string) {
  const { io, tools, args } = job
  const show = (file: string) => tools.runQuietly(program, ['show', '-json', file], SILENT)
  const planAndShow = async (file: string) => {
    const given = args.filter((each) => !AUTO_APPROVE.test(each))
    await tools.runQuietly(program, ['plan', ...given, '-input=false', `-out=${file}`], SILENT)
    return show(file)
  }
  const shown = hasSavedPlan(args) ? show(args.at(-1) ?? '') : withScratchFile('plan', planAndShow)
  // A failed plan is not reported here, because the apply will print the same error.
  const plan = await shown.then((text) => PLAN.parse(JSON.parse(text))).catch(() => undefined)
  refuseInterrupted(io.signal)
  return plan
}

/** Makes a plan, and lists the addresses of its new resources. Undefined if the plan fails. */
export async function planCreated(job: Job, program: string): Promise<string[] | undefined> {
  return (await readPlan(job, program))?.resource_changes.flatMap(({ address, change }) =>
    `${change.actions}` === 'create' ? (address ?? []) : [],
  )
}

/**
 * Makes a plan, and adds up what its new functions reserve in the region. Undefined if the plan fails,
 * or may be for another account or region.
 */
export async function planReserved(job: Job, program: string, region: string) {
  const plan = await readPlan(job, program)
  if (plan === undefined) return undefined
  const hasOwnLogin = Object.values(plan.configuration.provider_config).some(
    ({ name, expressions }) =>
      name === 'aws' && Object.keys(expressions).some((key) => OWN_LOGIN.test(key)),
  )
  const created = plan.resource_changes
    .filter(
      ({ type, change }) => type === 'aws_lambda_function' && `${change.actions}` === 'create',
    )
    .flatMap(({ change }) => RESERVING.safeParse(change.after).data ?? [])
    .filter((each) => each.region === region)
  if (hasOwnLogin || created.length === 0) return undefined
  return created.reduce((sum, each) => sum + Math.max(each.reserved_concurrent_executions, 0), 0)
}

/** Every failure is expected, so nothing is shown. */
export const SILENT = { expected: /^/ }
