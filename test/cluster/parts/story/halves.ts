import { OUTAGES, type OutageName, surviveOutage } from './outages.ts'
import * as arriving from './steps/arriving.ts'
import { blockAndLift } from './steps/blocking.ts'
import { admitOwnCopy } from './steps/copies.ts'
import * as incidents from './steps/incidents.ts'
import * as keys from './steps/keys.ts'
import * as leaving from './steps/leaving.ts'
import * as listing from './steps/listing.ts'
import * as migrating from './steps/migrating.ts'
import * as names from './steps/names.ts'
import * as pinned from './steps/pinned.ts'
import * as releasing from './steps/releasing.ts'
import { hostTeamsAndLift } from './steps/teams.ts'
import { meetWrittenNames } from './steps/written-names.ts'
import type { Story } from './story.ts'
import { FULL, type Step, type StepOptions } from './tell.ts'

// The steps of the story, in order. docs/development/testing.md says how to add one.

const PINNED = { only: 'workloads' } as const

/** The tools take longest to check, so several steps in a row share the check of a later one. */
const TOOLS_LATER = { tools: [] } as const

/** The life of the cluster until it gets the verified list. */
export const FIRST_HALF: Step[] = [
  ['36 workloads run before Countersign is there', arriving.startWorkloads, TOOLS_LATER],
  ['the cluster wants version tags, and forbids latest', names.addNameRules, FULL],
  ['the trial warns and stops nothing', arriving.startTrial, TOOLS_LATER],
  ['the commands foretell what a digest does to those rules', names.foretellDigests, FULL],
  ['the policy denies on the own registry, after a what-if', arriving.denyOwnRegistry, TOOLS_LATER],
  ['those rules meet the digests as foretold', names.meetDigests, FULL],
  [
    'the policy denies everywhere, with an exception for the vendors',
    arriving.denyAllButVendors,
    TOOLS_LATER,
  ],
  ['the Helm release with the moving tag gets pinned', pinned.pinHelmRelease, PINNED],
  ['a digest that is set by hand outlasts the GitOps tool', pinned.setDigestByHand, PINNED],
  ['no tool can release an unsigned image', releasing.releaseUnsigned, TOOLS_LATER],
  ['a release that runs two builds of a tag is told so', pinned.releaseTwoBuilds, PINNED],
  ['each tool releases a signed image', releasing.release],
  ['each tool restarts its workloads', releasing.restart, FULL],
  ['each tool rolls back to the first build', releasing.rollBack, FULL],
  ['the mesh is upgraded', releasing.upgradeMesh, FULL],
  [
    'deploy keeps the older key while old or idle workloads need it',
    keys.removeKeyTooEarly,
    { ...TOOLS_LATER, hasOwnForecast: true },
  ],
  ['deploy keeps the older key while only idle workloads need it', keys.removeKeyAgain, FULL],
  ['the older key is retired as the guide says, without --force', keys.rotateKey, TOOLS_LATER],
  [
    "a copy passes through its origin, and a stranger's image does not",
    admitOwnCopy,
    { ...TOOLS_LATER, only: 'pods' },
  ],
  ["ten of Kyverno's rules are migrated, and deny", migrating.migrateRules, TOOLS_LATER],
]

/** One step for each outage. Before each, the injectors get new tags. Every run has those in `main`. */
function listOutageSteps(glob: string, main: Partial<Record<OutageName, StepOptions>>): Step[] {
  return (Object.keys(OUTAGES) as OutageName[]).map((outage): Step => {
    const name = `under ${glob}, the workloads come back as foretold while ${outage}`
    async function take(story: Story): Promise<void> {
      await listing.upgradeInjectors(story)
      await surviveOutage(story, outage)
    }
    return [name, take, { ...(main[outage] ?? FULL), hasOwnForecast: true }]
  })
}

/** The rest of its life. */
export const SECOND_HALF: Step[] = [
  // Where workloads are pinned, the list also meets some that have a digest, one after its tag has moved.
  ['the Helm release with the moving tag gets pinned', pinned.pinHelmRelease, PINNED],
  ['a digest is set by hand', pinned.setDigestByHand, PINNED],
  ['the mesh is upgraded, and the tag of that digest moves', releasing.upgradeMesh, PINNED],
  [
    'the verified list is turned on, and restarts nothing',
    listing.turnListOn,
    { ...TOOLS_LATER, hasOwnForecast: true },
  ],
  ['a restart pins the old tags of a workload', listing.pinByRestarting, PINNED],
  ...listOutageSteps('* with an exception', {
    'the functions are down': TOOLS_LATER,
  }),
  [
    'rules see the names as written, and the right tags get a digest',
    meetWrittenNames,
    { ...TOOLS_LATER, hasOwnForecast: true },
  ],
  ['an exception is deployed while the registry is down', incidents.exemptDuringOutage, FULL],
  ['a login is deployed while the registry is down', incidents.logInDuringOutage, FULL],
  ['a mirror is deployed while the registry is down', incidents.addMirrorDuringOutage, FULL],
  ['a policy denies too much, as deploy has foretold before --force', incidents.denyTooMuch, FULL],
  ['going back to Audit brings the refused Pods back', incidents.goBackToAudit, FULL],
  ['the runbook goes back to the last good policies', incidents.goBackToGood, PINNED],
  ['the policy denies again, on the own registry only', listing.denyOwnRegistryAgain, FULL],
  ...listOutageSteps('a glob on the own registry', {}),
  ["after the audit's advice, every workload comes back", listing.followAdvice, PINNED],
  ['no refresh or trial changes the verdict of a team', hostTeamsAndLift, { only: 'pods' }],
  ['the runbook blocks two images, and the others come back', blockAndLift, { only: 'pods' }],
  // This step has every tool apply again by itself.
  ['Countersign leaves, and the cluster goes on without it', leaving.leave, { tools: [] }],
]
