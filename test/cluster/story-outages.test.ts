import { OUTAGES, type OutageName, surviveOutage } from './parts/story/outages.ts'
import { catchUp } from './parts/story/steps/catching-up.ts'
import * as incidents from './parts/story/steps/incidents.ts'
import * as leaving from './parts/story/steps/leaving.ts'
import * as listing from './parts/story/steps/listing.ts'
import * as pinned from './parts/story/steps/pinned.ts'
import * as releasing from './parts/story/steps/releasing.ts'
import type { Story } from './parts/story/story.ts'
import { type Step, tellStory } from './parts/story/tell.ts'

const PINNED = { only: 'workloads' } as const

/** One step for each outage. Before each, the injectors get new tags. Every run has the outage `main`. */
function listOutageSteps(glob: string, main: OutageName): Step[] {
  return (Object.keys(OUTAGES) as OutageName[]).map((outage): Step => {
    const name = `under ${glob}, all workloads with digests come back while ${outage}`
    async function take(story: Story): Promise<void> {
      await listing.upgradeInjectors(story)
      await surviveOutage(story, outage)
    }
    return outage === main ? [name, take] : [name, take, { only: 'full' }]
  })
}

/** The life of the cluster after story.test.ts, in order. docs/development/testing.md says how to add a step. */
const STEPS: Step[] = [
  ['36 workloads from before Countersign run under Deny and the migrated rules', catchUp],
  // Where workloads are pinned, the list also meets some that have a digest, one after its tag has moved.
  ['the Helm release with the moving tag gets pinned', pinned.pinHelmRelease, PINNED],
  ['a digest is set by hand', pinned.setDigestByHand, PINNED],
  ['the mesh is upgraded, and the tag of that digest moves', releasing.upgradeMesh, PINNED],
  ['the verified list is turned on, and restarts nothing', listing.turnListOn],
  ['a restart pins the old tags of a workload', listing.pinByRestarting],
  ...listOutageSteps('* with an exception', 'the functions are down'),
  ['an exception is deployed while the registry is down', incidents.exemptDuringOutage],
  ['a login is deployed while the registry is down', incidents.logInDuringOutage, { only: 'full' }],
  [
    'a mirror is deployed while the registry is down',
    incidents.addMirrorDuringOutage,
    { tools: [] },
  ],
  ['a policy denies too much, as deploy has foretold before --force', incidents.denyTooMuch],
  ['going back to Audit brings the refused Pods back', incidents.goBackToAudit],
  ['the runbook goes back to the last good policies', incidents.goBackToGood, PINNED],
  ['the policy denies again, on the own registry only', listing.denyOwnRegistryAgain],
  ...listOutageSteps('a glob on the own registry', 'KMS is down'),
  ["after the audit's advice, every workload comes back", listing.followAdvice],
  // This step has every tool apply again by itself.
  ['Countersign leaves, and the cluster goes on without it', leaving.leave, { tools: [] }],
]

tellStory('the story of one cluster, from the verified list to leaving', STEPS)
