import { expect } from 'vitest'
import { type ObjectStore, startObjects } from '#test/fakes/object-store.ts'
import { readBundleCommand } from '../going-back.ts'
import { readBlocks } from '../guide.ts'
import { PHASES } from '../story/platform.ts'
import type { Story } from '../story/story.ts'
import { succeeded } from '../workspace.ts'
import { run, runAll } from './project.ts'

const PATH = '/policies/prod.json'

let store: ObjectStore

/** Gives the project a policy bundle, without which the functions deny everything. */
export async function addBundle(story: Story): Promise<void> {
  store = await startObjects()
  story.stage.workspace.onClose(() => store.close())
  await runAll(story, readBlocks('bundles.md', 'Create a key for bundles', 'sh')[0])
  const key = { file: 'policies.pub' }
  const settings = { url: store.url + PATH, key, onUnavailable: 'deny', refreshSeconds: 10 }
  story.project.edit('countersign.yaml', (config) => config.set('policyBundle', settings))
  await publishBundle(story)
}

export async function publishBundle(story: Story, command = 'countersign'): Promise<void> {
  await runAll(story, readBundleCommand().replace('countersign', command))
  uploadBundle(story)
}

export function uploadBundle({ project }: Story): void {
  store.put(PATH, project.read('prod.json'))
}

/** Waits until the running instances have loaded the bundle, which only a request makes them do. */
export async function waitForBundle(story: Story): Promise<void> {
  const { stdout } = succeeded(await run(story, 'countersign bundle --inspect prod.json -o json'))
  const { sequence } = JSON.parse(stdout)
  for (const phase of PHASES) {
    const { lines } = story.stage.functions.get(phase)
    await expect
      .poll(() => lines.findLast((line) => line.includes('"event":"policy-bundle"')))
      .toContain(`"sequence":${sequence},`)
  }
}
