import { expect } from 'vitest'
import { readBundleCommand } from '../going-back.ts'
import type { Story } from '../story/story.ts'
import { succeeded } from '../workspace.ts'
import { follow, listDefaultsCommands } from './manual.ts'
import { commitProject, DEPLOY, run, runAll } from './project.ts'
import { ON_TRIAL, WIDE_EXCEPTION } from './signers.ts'

export const EARLIER_DEFAULTS = '0.9'
const NEW_DEFAULTS = '0.10'

const WIDE_KEY = `${WIDE_EXCEPTION.namespace}/${WIDE_EXCEPTION.name}`

export function setDefaults({ project }: Story, version: string): void {
  project.edit('countersign.yaml', (config) => config.set('defaults', version))
}

/** Without the entry in `exceptions.clusterWide`, neither the functions nor a bundle are made. */
export async function skipExceptions(story: Story): Promise<void> {
  const aliases = await story.project.readAliases()
  const bundle = story.project.read('prod.json')
  setDefaults(story, NEW_DEFAULTS)
  for (const command of [DEPLOY, readBundleCommand()]) {
    const { code, stdout, stderr } = await run(story, command)
    expect.soft(code, stdout + stderr).toBe(2)
    expect.soft(stdout + stderr).toContain(`clusterWide: [${WIDE_KEY}]`)
  }
  expect(await story.project.readAliases()).toEqual(aliases)
  expect(story.project.read('prod.json')).toBe(bundle)
  setDefaults(story, EARLIER_DEFAULTS)
}

/** The guide asks for no pause here, so the controller may write the webhooks before the sync does. */
export async function raiseDefaults(story: Story): Promise<void> {
  const { stdout, stderr } = succeeded(await run(story, listDefaultsCommands(2)[0]!))
  const noted = (stdout + stderr).match(/(?<=clusterWide: \[)[^\]]+/g)
  expect.soft(noted, stdout + stderr).toEqual([WIDE_KEY])
  story.project.edit('countersign.yaml', (config) =>
    config.setIn(['exceptions', 'clusterWide'], noted),
  )
  setDefaults(story, NEW_DEFAULTS)
  await runAll(story, ...listDefaultsCommands(3))
  await follow(story, [...listDefaultsCommands(4), readBundleCommand()], {
    outcome: /^(synced|unchanged)$/,
  })
  await commitProject(story)
}

/** Replaces the Pod that only the trial covers, which gets a digest only under the earlier defaults. */
export async function checkTrial(story: Story, { pins }: { pins: boolean }): Promise<void> {
  const workload = story.find(ON_TRIAL)
  await story.replacePods([workload])
  const { tag, pinned } = story.builds.find(workload.image)
  const { containers } = story.starts.findLast(({ app }) => app === ON_TRIAL)!
  expect.soft(containers[0]!.image, 'the image under a trial').toBe(pins ? pinned : tag)
}
