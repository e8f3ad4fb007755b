// @module-tag full
import * as asking from './parts/story/application-team/asking.ts'
import * as checking from './parts/story/application-team/checking.ts'
import * as platform from './parts/story/application-team/platform.ts'
import { findRefusals, readRefusals } from './parts/story/application-team/refusals.ts'
import { checkStarts } from './parts/story/invariants.ts'
import * as stolenKey from './parts/story/steps/stolen-key.ts'
import { FULL, type Step, type StepOptions, tellStory } from './parts/story/tell.ts'

const followPage = (setting: string, main: StepOptions = {}): Step[] => [
  [`${setting}, the refusals say what the page says`, readRefusals, main],
  [`${setting}, Events show why Helm times out and a CronJob makes no Pod`, findRefusals, FULL],
  [
    `${setting}, the dry runs, the scan and the CI recipes agree`,
    checking.checkBeforeDeploying,
    FULL,
  ],
  [`${setting}, an exception and an own key hold only in the namespace`, asking.askForBoth, main],
]

tellStory(
  'the page for application teams, and the runbook for a stolen key',
  [
    ['the signers deny unsigned images', platform.denyOwnImages],
    ...followPage('without default deny', FULL),
    ['the admin reads the reports of the namespace, and no others', checking.readReports],
    ['the cluster gets the verified list', platform.turnListOn, FULL],
    [
      "without default deny, the confirmed digests run and the thief's do not",
      (story) => stolenKey.followRunbook(story, 'streams'),
      FULL,
    ],
    ['the cluster comes to default deny, with the verified list', platform.denyByDefault],
    [
      "with default deny, the confirmed digests run and the thief's do not",
      (story) => stolenKey.followRunbook(story, 'monitoring'),
    ],
    ...followPage('with default deny'),
  ],
  { variants: [{ pin: 'pods', uploads: true, hasDefaultDeny: true }], check: checkStarts },
)
