import { beforeAll, describe, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { type Cloud, startCloud } from './parts/aws/cloud.ts'
import type { Outside } from './parts/outside.ts'
import { isMissing } from './parts/programs.ts'
import { checkInvariants } from './parts/story/invariants.ts'
import { OUTAGES, type OutageName, surviveOutage } from './parts/story/outages.ts'
import * as arriving from './parts/story/steps/arriving.ts'
import * as incidents from './parts/story/steps/incidents.ts'
import * as keys from './parts/story/steps/keys.ts'
import * as leaving from './parts/story/steps/leaving.ts'
import * as listing from './parts/story/steps/listing.ts'
import * as pinned from './parts/story/steps/pinned.ts'
import * as releasing from './parts/story/steps/releasing.ts'
import { type Pin, Story, type Variant } from './parts/story/story.ts'
import { describeCluster, stage } from './parts/suite.ts'
import { LACKS_TERRAFORM } from './parts/terraform.ts'

/** A step may be only for the variant that starts with one way of pinning, or only for a full run. */
type Step = [name: string, take: (story: Story) => Promise<void>, only?: Pin | 'full']

/** One step for each outage. Before each, the injectors get new tags. Every run has the outage `main`. */
function listOutageSteps(glob: string, main: OutageName): Step[] {
  return (Object.keys(OUTAGES) as OutageName[]).map((outage): Step => {
    const name = `under ${glob}, all workloads with digests come back while ${outage}`
    async function take(story: Story): Promise<void> {
      await listing.upgradeInjectors(story)
      await surviveOutage(story, outage)
    }
    return outage === main ? [name, take] : [name, take, 'full']
  })
}

/** The life of the cluster, in order. docs/development/testing.md says how to add a step. */
const STEPS: Step[] = [
  ['36 workloads run before Countersign is there', arriving.startWorkloads],
  ['the trial warns and stops nothing', arriving.startTrial],
  ['the policy denies on the own registry, after a what-if', arriving.denyOwnRegistry],
  ['the policy denies everywhere, with an exception for the vendors', arriving.denyAllButVendors],
  ['the Helm release with the moving tag gets pinned', pinned.pinHelmRelease, 'workloads'],
  ['a digest that is set by hand outlasts the GitOps tool', pinned.setDigestByHand, 'workloads'],
  ['no tool can release an unsigned image', releasing.releaseUnsigned],
  ['a release that runs two builds of a tag is told so', pinned.releaseTwoBuilds, 'workloads'],
  ['each tool releases a signed image', releasing.release],
  ['each tool restarts its workloads', releasing.restart],
  ['each tool rolls back to the first build', releasing.rollBack],
  ['the mesh is upgraded', releasing.upgradeMesh],
  ['deploy keeps the older key while old or idle workloads need it', keys.removeKeyTooEarly],
  ['the older key is retired as the guide says, without --force', keys.rotateKey],
  ["nine of Kyverno's rules are migrated, and deny", listing.migrateRules],
  ['the verified list is turned on, and restarts nothing', listing.turnListOn],
  ['a restart pins the old tags of a workload', listing.pinByRestarting],
  ...listOutageSteps('* with an exception', 'the functions are down'),
  ['an exception is deployed while the registry is down', incidents.exemptDuringOutage],
  ['a login is deployed while the registry is down', incidents.logInDuringOutage, 'full'],
  ['a mirror is deployed while the registry is down', incidents.addMirrorDuringOutage],
  ['a policy denies too much, as deploy has foretold before --force', incidents.denyTooMuch],
  ['going back to Audit brings the refused Pods back', incidents.goBackToAudit],
  ['the runbook goes back to the last good policies', incidents.goBackToGood, 'workloads'],
  ['the policy denies again, on the own registry only', listing.denyOwnRegistryAgain],
  ...listOutageSteps('a glob on the own registry', 'KMS is down'),
  ["after the audit's advice, every workload comes back", listing.followAdvice],
  ['Countersign leaves, and the cluster goes on without it', leaving.leave],
]

const LACKS_PROGRAMS = LACKS_TERRAFORM || ['helm', 'helm3'].some(isMissing)

function tellStory(variant: Variant): void {
  const { pin } = variant
  let cloud: Cloud
  let story: Story
  let unfinished: string | undefined

  /** The API server and the user's commands reach the Function URLs, and the commands reach moto. */
  async function openAccount({ workspace, registry }: Outside): Promise<string[]> {
    cloud = await startCloud(workspace, registry.host)
    Object.assign(workspace.env, cloud.network, { AWS_ENDPOINT_URL: cloud.tofu.moto })
    // Otherwise the API server would refuse a privileged Pod before any policy does.
    return ['--allow-privileged=true']
  }

  function takeSteps(): void {
    beforeAll(async () => {
      story = await Story.open(stage, cloud, variant)
    })

    for (const [name, take, only = pin] of STEPS) {
      if (only !== pin && only !== 'full') continue
      test(name, only === 'full' ? FULL_ONLY : {}, async () => {
        if (unfinished !== undefined) throw new Error(`the story has ended at "${unfinished}"`)
        unfinished = name
        await take(story)
        await checkInvariants(story)
        unfinished = undefined
      })
    }
  }

  describeCluster('step by step', takeSteps, openAccount)
}

describe.skipIf(LACKS_PROGRAMS)('the story of one cluster', () => {
  describeVariants<Variant>([
    { pin: 'pods', uploads: true },
    { pin: 'workloads', uploads: false },
  ])('with pin: $pin', tellStory)
})
