// @module-tag full
import { afterAll, expect } from 'vitest'
import releases from '#test/compat/releases.json' with { type: 'json' }
import { buildRelease, listStepsToVersion, listUpgradeSteps } from './parts/going-back.ts'
import { startWorkloads } from './parts/story/default-deny/steps.ts'
import { checkStarts, checkToolsApplyAgain } from './parts/story/invariants.ts'
import type { Story } from './parts/story/story.ts'
import { type Step, tellStory } from './parts/story/tell.ts'
import {
  checkOutages,
  checkStatus,
  checkTrial,
  readStored,
  replaceAllInOutage,
  whileCreatingPods,
} from './parts/upgrade/checks.ts'
import { expectControllerAtRest } from './parts/upgrade/controller.ts'
import { follow } from './parts/upgrade/manual.ts'
import * as oldestRules from './parts/upgrade/oldest-rules.ts'
import { commitProject, DEPLOY, initWithRelease, runAll } from './parts/upgrade/project.ts'
import { protectCluster, writeProject } from './parts/upgrade/signers.ts'
import { Workspace } from './parts/workspace.ts'

// The steps are those of the changelog and the guides. Each release brings them up to date.

const PREVIOUS = '0.10.0'

const LINT = 'countersign lint'
const SYNC = 'countersign sync'
const GUARD_BREAK_GLASS = 'countersign clusters add prod-eu --yes'
const APPLY_MAP_POLICY = 'countersign clusters add prod-eu --with replacements --yes'

const UPGRADE = listUpgradeSteps()
const BACK = listStepsToVersion().map((line) => line.replace('HEAD', 'good'))

const PAUSED = 'fail paused'
const OTHER_VERSION = 'note other-config'

/** The sections of the guide to which `deploy` and `lint` point. */
const WHAT_CHANGES = 'upgrading.md#a-config-of-an-earlier-version'
const RETIRED_KEYS = 'upgrading.md#retired-keys'

const TELLING = { variants: [{ pin: 'pods', uploads: false }], check: checkStarts } as const

const outside = new Workspace()
afterAll(() => outside.close())

/** The previous release's command, which both stories share. */
let release: string
let before: Awaited<ReturnType<typeof readStored>>

const listBefore = (command: string, all: string[]) => all.slice(0, all.indexOf(command))
const listAfter = (command: string, all: string[]) => all.slice(all.indexOf(command) + 1)

/** Takes a step while Pods are created. */
function underLoad(take: (story: Story) => Promise<unknown>): Step[1] {
  return (story) => whileCreatingPods(story, () => take(story))
}

/** Does the same. Afterwards status has to report just these problems, and an outage may stop nothing. */
function underLoadAndOutages(
  take: (story: Story) => Promise<unknown>,
  ...problems: string[]
): Step[1] {
  return async (story) => {
    await underLoad(take)(story)
    await checkStatus(story, problems)
    await checkOutages(story)
  }
}

async function startWithRelease(story: Story): Promise<void> {
  release ??= await buildRelease(outside, releases[PREVIOUS])
  await initWithRelease(story, release)
  await startWorkloads(story)
  await writeProject(story)
}

async function deployRelease(story: Story): Promise<void> {
  await protectCluster(story)
  await commitProject(story)
  await runAll(story, 'git tag good')
  await expectControllerAtRest(story)
  before = await readStored(story)
}

const finishUpgrade = (story: Story) => follow(story, listAfter(DEPLOY, UPGRADE))

/** The twins and the timeouts of the webhooks change, as the changelog says. */
async function expectSameHashes(story: Story): Promise<void> {
  const upgraded = await readStored(story)
  expect(upgraded.hashes).toEqual(before.hashes)
  before = upgraded
}

async function deleteRetiredKey(story: Story): Promise<void> {
  const lint = () => follow(story, [LINT])
  expect(await lint()).toContain(RETIRED_KEYS)
  story.project.edit('countersign.yaml', (config) => config.delete('defaults'))
  expect(await lint()).not.toContain(RETIRED_KEYS)
  await runAll(story, SYNC)
  await checkStatus(story, [])
  expect(await readStored(story)).toEqual(before)
  await commitProject(story)
}

async function restoreProject(story: Story): Promise<void> {
  const printed = await follow(story, listBefore(DEPLOY, BACK), { waitsForBundle: false })
  expect(printed).toContain(PREVIOUS)
}

function finishGoingBack(story: Story): Promise<string> {
  const commands = listAfter(DEPLOY, BACK)
  return follow(story, commands.toSpliced(commands.indexOf(SYNC) + 1, 0, APPLY_MAP_POLICY))
}

tellStory(
  'the upgrade of a project with the newest defaults, and back',
  [
    ['36 workloads run, and the previous release writes a project', startWithRelease],
    ['that release denies by default, with the list, the controller and a bundle', deployRelease],
    [
      'the new version is installed and deployed, and names no change',
      underLoadAndOutages(async (story) => {
        const printed = await follow(story, [
          ...listBefore(DEPLOY, UPGRADE),
          GUARD_BREAK_GLASS,
          DEPLOY,
        ])
        expect.soft(printed).not.toContain(WHAT_CHANGES)
      }, PAUSED),
    ],
    [
      'it publishes a bundle and syncs, and its controller resumes',
      underLoadAndOutages(finishUpgrade),
    ],
    ['the hashes of the list are the same', expectSameHashes],
    ['after the upgrade, Pods are replaced without the functions', replaceAllInOutage],
    ['deleting the retired key changes nothing', deleteRetiredKey],
    [
      'the earlier project is restored, publishes a bundle and syncs',
      underLoadAndOutages(restoreProject, PAUSED, OTHER_VERSION),
    ],
    [
      'the previous release is deployed',
      underLoadAndOutages((story) => follow(story, [DEPLOY]), PAUSED),
    ],
    ['it syncs, and its controller resumes', underLoadAndOutages(finishGoingBack)],
    ['back there, Pods are replaced without the functions', replaceAllInOutage],
  ],
  TELLING,
)

tellStory(
  'the upgrade of a project without defaults and pin',
  [
    ['36 workloads run, and the previous release writes a project', startWithRelease],
    [
      'that release denies by default under its oldest rules, and pins templates and trials',
      async (story) => {
        oldestRules.useOldestRules(story)
        await deployRelease(story)
        await oldestRules.releasePinned(story, '2')
        await checkTrial(story, 'pinned')
      },
    ],
    [
      'the new version names the edits, and the previous release publishes them',
      underLoad(async (story) => {
        await follow(story, listBefore(LINT, UPGRADE))
        await oldestRules.makeEdits(story)
        await oldestRules.publishEdits(story, release)
      }),
    ],
    [
      'the new version is deployed, and says what changes',
      underLoad(async (story) => {
        const commands = [
          LINT,
          ...listBefore(DEPLOY, listAfter(LINT, UPGRADE)),
          GUARD_BREAK_GLASS,
          DEPLOY,
        ]
        expect.soft(await follow(story, commands)).toContain(WHAT_CHANGES)
      }),
    ],
    [
      'it publishes a bundle and syncs, and its controller resumes',
      underLoadAndOutages(finishUpgrade),
    ],
    [
      'the webhooks are fewer, templates are still pinned, and the trial pins nothing',
      async (story) => {
        expect.soft((await readStored(story)).webhooks.length).toBeLessThan(before.webhooks.length)
        await checkToolsApplyAgain(story, ['kubectl'])
        await oldestRules.releasePinned(story, '3')
        await checkTrial(story, 'tag')
      },
    ],
    ['after the upgrade, Pods are replaced without the functions', replaceAllInOutage],
  ],
  TELLING,
)
