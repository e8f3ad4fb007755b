// @module-tag full
import { expect } from 'vitest'
import { listRunbookSteps, TO_VERSION } from './parts/going-back.ts'
import { checkStarts } from './parts/story/invariants.ts'
import type { Story } from './parts/story/story.ts'
import { type Step, tellStory } from './parts/story/tell.ts'
import {
  checkForecastAtRest,
  checkOutages,
  checkStatus,
  replaceAllInOutage,
  whileCreatingPods,
} from './parts/upgrade/checks.ts'
import {
  commitProject,
  DEPLOY,
  initWithRelease,
  protectCluster,
  replacePackedFile,
  runAll,
  startWorkloads,
  waitUntilInForce,
} from './parts/upgrade/project.ts'

// The steps are those of the changelog and the runbook. Each release brings them up to date.

/** The commit of 0.7.0. */
const PREVIOUS = '9386c236'

const LINT = 'countersign lint'
const SYNC = 'countersign sync'
const APPLY_MAP_POLICY = 'countersign clusters add prod-eu --with replacements --yes'

const OTHER_VERSION = 'note other-config'
const OLDER_MAP = 'note digest-map-outdated'
const NEWER_MAP = 'fail digest-map-changed'

/** Takes a step while Pods are created. Afterwards status has to report just these problems. */
function underLoad(take: Step[1], ...problems: string[]): Step[1] {
  return async (story) => {
    await whileCreatingPods(story, async () => {
      await take(story)
      await waitUntilInForce(story)
    })
    await checkStatus(story, problems)
    await checkOutages(story)
  }
}

function follow(...commands: string[]): Step[1] {
  return (story) => runAll(story, ...commands)
}

async function installNewVersion(story: Story): Promise<void> {
  await replacePackedFile(story)
  await runAll(story, 'npm install --save-dev ./countersign-VERSION.tgz', LINT)
}

async function raiseDefaults(story: Story): Promise<void> {
  story.project.edit('countersign.yaml', (config) => config.set('defaults', '0.8'))
  await runAll(story, LINT, DEPLOY, SYNC)
  await commitProject(story)
}

async function restoreProject(story: Story): Promise<void> {
  const [restore = '', install = '', ...rest] = listRunbookSteps(TO_VERSION)
  expect(rest.slice(0, 3)).toEqual([SYNC, DEPLOY, SYNC])
  await runAll(story, restore.replace('HEAD', 'HEAD~'), install, SYNC)
}

const STEPS: Step[] = [
  ['36 workloads run before Countersign is there', startWorkloads],
  ['the previous release writes a project', (story) => initWithRelease(story, PREVIOUS)],
  ['the previous release denies, with the verified list', protectCluster],
  ['the new version is installed', underLoad(installNewVersion, OTHER_VERSION, OLDER_MAP)],
  ['the new version is deployed', underLoad(follow(DEPLOY), OLDER_MAP)],
  ['the new version syncs', underLoad(follow(SYNC), OLDER_MAP)],
  [
    'the digest map gets its new policy',
    underLoad(follow(APPLY_MAP_POLICY, `${SYNC} --refresh-only`)),
  ],
  ['the project takes the new defaults', underLoad(raiseDefaults)],
  ['after the upgrade, Pods are replaced without the functions', replaceAllInOutage],
  ['the forecast of the new version counts those workloads', checkForecastAtRest],
  [
    'the earlier project is restored, and syncs',
    underLoad(restoreProject, OTHER_VERSION, NEWER_MAP),
  ],
  ['the previous release is deployed', underLoad(follow(DEPLOY), NEWER_MAP)],
  ['the previous release restores the list and the map', underLoad(follow(SYNC, APPLY_MAP_POLICY))],
  ['after going back, Pods are replaced without the functions', replaceAllInOutage],
  ['the forecast of the previous release counts those workloads', checkForecastAtRest],
]

tellStory('the upgrade from the previous release, and back', STEPS, {
  variants: [{ pin: 'pods', uploads: false }],
  check: checkStarts,
})
