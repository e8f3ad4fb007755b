import { expect } from 'vitest'
import { IS_FULL } from '#test/runner/full.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { type Result, succeeded } from '../workspace.ts'
import { sortNames, tryNextPods } from './invariants.ts'
import type { Intent, Story } from './story.ts'

// Every `npm run deploy` of the story is held to invariant 5: after exit code 0, each workload that
// could get a Pod still can, and after any other code nothing has moved.

interface Warnings {
  /** The output has to say of these workloads, and of no other, that they would no longer come back in an outage. */
  lostInOutage?: readonly string[]
}

interface Options extends Warnings {
  /** With these, the deployment gets `--force`, and has to name them as the workloads that it stops. */
  forced?: readonly string[]
  /** A service is down, so the sync's refresh may fail. */
  isDown?: boolean
}

/** Deploys and syncs the project, which is meant to differ from the deployed one by `change`. */
export async function deploy(
  story: Story,
  change: Partial<Intent>,
  { forced = [], isDown = false, ...warnings }: Options = {},
): Promise<void> {
  const { project } = story
  const isFirst = story.intent === undefined
  const before: Observed = isFirst ? { aliases: [], refused: [] } : await observe(story)
  intend(story, change)
  const result = succeeded(await project.deploy(...(forced.length > 0 ? ['--force'] : [])))
  const after = await observe(story)
  for (const version of after.aliases) expect(before.aliases).not.toContain(version)
  // The first deployment ends with a copy that has the endpoint.
  if (!isFirst) expectServing(result, after.aliases)
  if (forced.length > 0) expectNamed(story, result, forced, warnings)
  const listStopped = ({ refused }: Observed) =>
    refused.filter((name) => !before.refused.includes(name))
  const unnamed = listStopped(after).filter((name) => !forced.includes(name))
  expect.soft(unnamed, 'invariant 5: the workloads that deploy has stopped').toEqual([])
  await project.sync({ isDown })
  // A listed workload is stopped only by the sync's refresh.
  const stopped = listStopped(await observe(story))
  expect.soft(stopped, 'invariant 5: the workloads that are stopped after the sync').toEqual(forced)
}

/** Does the same for a step that may upload its build, because the other variant proves its deployment. */
export async function deployOrUpload(...[story, change, options]: Parameters<typeof deploy>) {
  if (!story.uploads) return deploy(story, change, options)
  intend(story, change)
  await story.project.upload()
  await story.project.sync(options)
}

/** For a step whose deployment a full run proves in both variants. */
export const deployInFullRun = IS_FULL ? deploy : deployOrUpload

/** A Pod that waits for a change starts as soon as the functions have it, so this comes first. */
function intend(story: Story, change: Partial<Intent>): void {
  story.intent = { denies: false, covered: '', keys: [], ...story.intent, ...change }
}

/** Runs a deployment that has to stop, name exactly these workloads as denied, and change nothing. */
export async function expectStop(
  story: Story,
  named: readonly string[],
  warnings: Warnings = {},
): Promise<void> {
  const before = await observe(story)
  const result = await story.project.deploy()
  const shown = result.stdout + result.stderr
  expect(await observe(story), `invariant 5: what a deployment has changed\n${shown}`).toEqual(
    before,
  )
  expect(result.code, shown).toBe(1)
  expectNamed(story, result, named, warnings)
  expectServing(result, before.aliases)
}

interface Observed {
  aliases: string[]
  /** The workloads that cannot get a Pod. */
  refused: string[]
}

async function observe(story: Story): Promise<Observed> {
  const { refused } = await tryNextPods(story)
  return { aliases: await story.project.readAliases(), refused }
}

function expectServing({ stdout, stderr }: Result, aliases: readonly string[]): void {
  const line = (stdout + stderr).match(new RegExp(`${DEPLOY_SAYS.serving} .*`, 'g'))?.at(-1)
  expect.soft(line, 'invariant 5: what deploy says serves').toContain(aliases.join(', '))
}

const warnsOfOutage = (line: string) => line.includes(DEPLOY_SAYS.lostInOutage)

function listNamed({ workloads }: Story, lines: readonly string[]): string[] {
  const mentioned = new Set(lines.join('\n').match(/\w+ \w+\/[\w-]+/g))
  return sortNames(
    workloads.filter(({ kind, namespace, name }) => mentioned.has(`${kind} ${namespace}/${name}`)),
  )
}

/** The output has to name these workloads as denied, and no others. At the end of a long list it may only count them. */
function expectNamed(
  story: Story,
  result: Result,
  expected: readonly string[],
  { lostInOutage = [] }: Warnings,
): void {
  const shown = result.stdout + result.stderr
  expectWarned(story, shown, lostInOutage)
  const lines = shown.split('\n').filter((line) => !warnsOfOutage(line))
  const named = listNamed(story, lines)
  const counted = Number(new RegExp(DEPLOY_SAYS.moreWorkloads('(\\d+)')).exec(shown)?.[1] ?? 0)
  const others = named.filter((name) => !expected.includes(name))
  expect
    .soft({ others, total: named.length + counted }, `invariant 5: what deploy names\n${shown}`)
    .toEqual({ others: [], total: expected.length })
}

/** Each reason has a line, and one workload may have several. So those that a line only counts may be named in another. */
function expectWarned(story: Story, shown: string, expected: readonly string[]): void {
  const lines = shown.split('\n').filter(warnsOfOutage)
  const named = listNamed(story, lines)
  const counts = lines
    .join('\n')
    .matchAll(new RegExp(`(\\d+) more ${DEPLOY_SAYS.lostInOutage}`, 'g'))
  const counted = [...counts].reduce((sum, [, count]) => sum + Number(count), 0)
  const others = named.filter((name) => !expected.includes(name))
  const missing = expected.filter((name) => !named.includes(name)).slice(counted)
  expect
    .soft({ others, missing }, `invariant 5: what deploy says of an outage\n${shown}`)
    .toEqual({ others: [], missing: [] })
}
