// @module-tag full
import { expect } from 'vitest'
import releases from '#test/compat/releases.json' with { type: 'json' }
import { listStepsToVersion, listUpgradeSteps } from './parts/going-back.ts'
import { startWorkloads } from './parts/story/default-deny/steps.ts'
import { checkStarts } from './parts/story/invariants.ts'
import type { Story } from './parts/story/story.ts'
import { type Step, tellStory } from './parts/story/tell.ts'
import { addBundle } from './parts/upgrade/bundle.ts'
import {
  checkOutages,
  checkStatus,
  replaceAllInOutage,
  whileCreatingPods,
} from './parts/upgrade/checks.ts'
import { expectControllerAtRest } from './parts/upgrade/controller.ts'
import {
  checkTrial,
  EARLIER_DEFAULTS,
  raiseDefaults,
  setDefaults,
  skipExceptions,
} from './parts/upgrade/defaults.ts'
import { follow } from './parts/upgrade/manual.ts'
import {
  commitProject,
  DEPLOY,
  initWithRelease,
  NODE_OF_RELEASE,
  run,
  runAll,
} from './parts/upgrade/project.ts'
import { protectCluster } from './parts/upgrade/signers.ts'

// The steps are those of the changelog and the guides. Each release brings them up to date.

const PREVIOUS = '0.9.0'

const SYNC = 'countersign sync'
const APPLY_MAP_POLICY = 'countersign clusters add prod-eu --with replacements --yes'

const UPGRADE = listUpgradeSteps()
const [PAUSE = '', ...BACK] = listStepsToVersion({ hasController: true, hasBundle: true }).map(
  (line) => line.replace('HEAD', 'good'),
)

const PAUSED = 'fail paused'
const OTHER_VERSION = 'note other-config'

const listBeforeDeploy = (commands: string[]) => commands.slice(0, commands.indexOf(DEPLOY))
const listAfterDeploy = (commands: string[]) => commands.slice(commands.indexOf(DEPLOY) + 1)

/** Takes a step while Pods are created. Afterwards status has to report just these problems. */
function underLoad(take: Step[1], ...problems: string[]): Step[1] {
  return async (story) => {
    await whileCreatingPods(story, () => take(story))
    await checkStatus(story, problems)
    await checkOutages(story)
  }
}

async function startWithRelease(story: Story): Promise<void> {
  await initWithRelease(story, releases[PREVIOUS])
  await startWorkloads(story)
}

async function completeProject(story: Story): Promise<void> {
  await addBundle(story)
  await commitProject(story)
  await runAll(story, 'git tag good')
  await expectControllerAtRest(story)
}

const startUpgrade = (story: Story) => follow(story, [...listBeforeDeploy(UPGRADE), DEPLOY])

async function finishUpgrade(story: Story): Promise<void> {
  await follow(story, listAfterDeploy(UPGRADE))
  await commitProject(story)
}

async function upgrade(story: Story): Promise<void> {
  await startUpgrade(story)
  await finishUpgrade(story)
}

/** With a policy bundle, the runbook undoes the defaults before it restores the project. */
async function lowerDefaults(story: Story): Promise<void> {
  await follow(story, [PAUSE])
  setDefaults(story, EARLIER_DEFAULTS)
  await follow(story, [DEPLOY, SYNC])
}

async function restoreProject(story: Story): Promise<void> {
  await follow(story, [PAUSE, ...listBeforeDeploy(BACK)], { waitsForBundle: false })
  expect((await run(story, 'countersign --version')).stdout).toContain(PREVIOUS)
}

async function finishGoingBack(story: Story): Promise<void> {
  const commands = listAfterDeploy(BACK)
  await follow(story, commands.toSpliced(commands.indexOf(SYNC) + 1, 0, APPLY_MAP_POLICY))
  await commitProject(story)
}

/** Once a change is complete, a trial pins as the defaults say, and listed Pods need no functions. */
function atRest(trial: { pins: boolean }): Step[1] {
  return async (story) => {
    await checkTrial(story, trial)
    await replaceAllInOutage(story)
  }
}

function listStepsBack(from: string): Step[] {
  return [
    [
      `${from}, the earlier project is restored, publishes a bundle and syncs`,
      underLoad(restoreProject, PAUSED, OTHER_VERSION),
    ],
    [
      `${from}, the previous release is deployed`,
      underLoad((story) => follow(story, [DEPLOY]), PAUSED),
    ],
    [`${from}, the previous release syncs, and its controller resumes`, underLoad(finishGoingBack)],
    [`${from} and back, Pods are replaced without the functions`, atRest({ pins: true })],
  ]
}

const STEPS: Step[] = [
  ['36 workloads run, and the previous release writes a project', startWithRelease],
  ['that release denies by default, with the verified list and the controller', protectCluster],
  ['its functions take their policies from a bundle', completeProject],
  ['the new version is installed and deployed', underLoad(startUpgrade, PAUSED)],
  [
    'the new version publishes a bundle and syncs, and its controller resumes',
    underLoad(finishUpgrade),
  ],
  ['after the upgrade, Pods are replaced without the functions', atRest({ pins: true })],
  ...listStepsBack('from the new version'),
  ['the project is upgraded again', underLoad(upgrade)],
  ['without the entry for an exception, the new defaults are not deployed', skipExceptions],
  ['the project takes the new defaults', underLoad(raiseDefaults)],
  ['under the new defaults, Pods are replaced without the functions', atRest({ pins: false })],
  ['the project returns to the earlier defaults', underLoad(lowerDefaults, PAUSED)],
  ...listStepsBack('from the new defaults'),
]

tellStory('the upgrade from the previous release, and back', STEPS, {
  variants: [{ pin: 'pods', uploads: false }],
  check: checkStarts,
  nodeVersion: NODE_OF_RELEASE,
})
