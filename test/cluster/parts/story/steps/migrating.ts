import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import type { CountedRule } from '#shared/tools/migrate/kyverno/rules.ts'
import { readBlocks } from '../../guide.ts'
import { succeeded } from '../../workspace.ts'
import { deployOrUpload } from '../deploying.ts'
import { nameLatestImage, renderGoodPod, renderViolators } from '../rules.ts'
import type { Story } from '../story.ts'
import { expectCleanWhatIf } from './arriving.ts'

/** Follows the guide to migrating Kyverno's validate rules. */
export async function migrateRules(story: Story): Promise<void> {
  await translateRules(story)
  await expectCleanWhatIf(story)
  await deployOrUpload(story, { hasRules: true })
  await expectSharedWebhook(story)
}

/** Adds a policy for each of the ten rules to the project. */
export async function translateRules(story: Story): Promise<void> {
  const { stage } = story
  const written = readFileSync(new URL('../cluster-policies.yaml', import.meta.url), 'utf8')
  stage.workspace.write('old/policies.yaml', written)
  const [translate] = readBlocks('migrating-validate-rules.md', 'Translate them', 'sh')
  const { stdout } = succeeded(await stage.project.shell(`${translate.trim()} -o json`))
  const rules: CountedRule[] = JSON.parse(stdout).rules
  expect(rules.map(({ policies }) => policies).sort()).toEqual(
    Object.keys(renderViolators(story)).map((name) => [name]),
  )
  succeeded(await stage.project.shell('cp migrated/policies/* policies/'))
  // The Pod that breaks the rule on tags has this image.
  await story.builds.push(nameLatestImage(story))
}

/** The API server calls validate once for all ten rules. */
async function expectSharedWebhook(story: Story): Promise<void> {
  const name = 'counted'
  await story.tryCreating(renderGoodPod(story, {}, { name }))
  const calls = story.stage.functions.calls.filter(
    ({ path, request }) => path.includes('/vpol/') && request?.object?.metadata.name === name,
  )
  expect(calls).toHaveLength(1)
}
