import { expect } from 'vitest'
import { type Result, succeeded } from '../workspace.ts'
import { sortNames, tryNextPods } from './invariants.ts'
import type { Intent, Story } from './story.ts'

// Every `npm run deploy` of the story is held to invariant 5: after exit code 0, each workload that
// could get a Pod still can, and after any other code nothing has moved.

/**
 * Deploys and syncs the project, which is meant to differ from the deployed one by `change`. With
 * `forced`, it gives `--force`, and the output has to name those workloads as the ones that it stops.
 */
export async function deploy(
  story: Story,
  change: Partial<Intent>,
  forced: readonly string[] = [],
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
  if (forced.length > 0) expectNamed(story, result, forced)
  const stopped = after.refused.filter((name) => !before.refused.includes(name))
  expect.soft(stopped, 'invariant 5: the workloads that deploy has stopped').toEqual(forced)
  await project.sync()
}

/** Does the same for a step whose subject is not the deployment, and which may therefore upload its build. */
export async function deployOrUpload(...[story, change, forced]: Parameters<typeof deploy>) {
  if (!story.uploads) return deploy(story, change, forced)
  intend(story, change)
  await story.project.upload()
  await story.project.sync()
}

/** A Pod that waits for a change starts as soon as the functions have it, so this comes first. */
function intend(story: Story, change: Partial<Intent>): void {
  story.intent = { denies: false, covered: '', keys: [], ...story.intent, ...change }
}

/** Runs a deployment that has to stop, name exactly these workloads, and change nothing. */
export async function expectStop(story: Story, named: readonly string[]): Promise<void> {
  const before = await observe(story)
  const result = await story.project.deploy()
  const shown = result.stdout + result.stderr
  expect(await observe(story), `invariant 5: what a deployment has changed\n${shown}`).toEqual(
    before,
  )
  expect(result.code, shown).toBe(1)
  expectNamed(story, result, named)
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
  const line = (stdout + stderr).match(/Serving now: .*/g)?.at(-1)
  expect.soft(line, 'invariant 5: what deploy says serves').toContain(aliases.join(', '))
}

/** The output has to name these workloads and no others. At the end of a long list it may only count them. */
function expectNamed({ workloads }: Story, result: Result, expected: readonly string[]): void {
  const shown = result.stdout + result.stderr
  const mentioned = new Set(shown.match(/\w+ \w+\/[\w-]+/g))
  const named = sortNames(
    workloads.filter(({ kind, namespace, name }) => mentioned.has(`${kind} ${namespace}/${name}`)),
  )
  const counted = Number(/ and (\d+) more workloads/.exec(shown)?.[1] ?? 0)
  const others = named.filter((name) => !expected.includes(name))
  expect
    .soft({ others, total: named.length + counted }, `invariant 5: what deploy names\n${shown}`)
    .toEqual({ others: [], total: expected.length })
}
