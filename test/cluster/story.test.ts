import { beforeAll, describe, test } from 'vitest'
import { describeVariants } from '#test/runner/variants.ts'
import { isMissing } from './parts/programs.ts'
import { checkInvariants } from './parts/story/invariants.ts'
import * as arriving from './parts/story/steps/arriving.ts'
import * as keys from './parts/story/steps/keys.ts'
import * as leaving from './parts/story/steps/leaving.ts'
import * as pinned from './parts/story/steps/pinned.ts'
import * as releasing from './parts/story/steps/releasing.ts'
import { type Pin, Story } from './parts/story/story.ts'
import { describeCluster, stage } from './parts/suite.ts'

/** A step that names a way of pinning is taken only under that one. */
type Step = [name: string, take: (story: Story) => Promise<void>, only?: Pin]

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
  ['the older key is retired', keys.rotateKey],
  ['a policy denies too much, as the what-if has foretold', leaving.denyTooMuch],
  ['going back to Audit brings the refused Pods back', leaving.goBackToAudit],
  ['Countersign leaves, and the cluster goes on without it', leaving.leave],
]

describe.skipIf(['helm', 'helm3', 'tofu'].some(isMissing))('the story of one cluster', () => {
  describeVariants<{ pin: Pin }>([{ pin: 'pods' }, { pin: 'workloads' }])(
    'with pin: $pin',
    ({ pin }) => {
      describeCluster('step by step', () => {
        let story: Story
        let unfinished: string | undefined
        beforeAll(async () => {
          story = await Story.open(stage, pin)
        })

        test.each(STEPS.filter(([, , only = pin]) => only === pin))('%s', async (name, take) => {
          if (unfinished !== undefined) throw new Error(`the story has ended at "${unfinished}"`)
          unfinished = name
          await take(story)
          await checkInvariants(story)
          unfinished = undefined
        })
      })
    },
  )
})
