import * as arriving from './parts/story/steps/arriving.ts'
import * as keys from './parts/story/steps/keys.ts'
import * as migrating from './parts/story/steps/migrating.ts'
import * as pinned from './parts/story/steps/pinned.ts'
import * as releasing from './parts/story/steps/releasing.ts'
import { type Step, tellStory } from './parts/story/tell.ts'

const PINNED = { only: 'workloads' } as const

/**
 * The life of the cluster until it gets the verified list, in order. story-outages.test.ts has the
 * rest, and docs/development/testing.md says how to add a step.
 */
const STEPS: Step[] = [
  // The tools have just applied, and nothing can have changed their workloads yet.
  ['36 workloads run before Countersign is there', arriving.startWorkloads, { tools: [] }],
  ['the trial warns and stops nothing', arriving.startTrial],
  ['the policy denies on the own registry, after a what-if', arriving.denyOwnRegistry],
  ['the policy denies everywhere, with an exception for the vendors', arriving.denyAllButVendors],
  ['the Helm release with the moving tag gets pinned', pinned.pinHelmRelease, PINNED],
  ['a digest that is set by hand outlasts the GitOps tool', pinned.setDigestByHand, PINNED],
  ['no tool can release an unsigned image', releasing.releaseUnsigned],
  ['a release that runs two builds of a tag is told so', pinned.releaseTwoBuilds, PINNED],
  ['each tool releases a signed image', releasing.release],
  ['each tool restarts its workloads', releasing.restart],
  ['each tool rolls back to the first build', releasing.rollBack],
  ['the mesh is upgraded', releasing.upgradeMesh, { tools: ['gitops'] }],
  [
    'deploy keeps the older key while old or idle workloads need it',
    keys.removeKeyTooEarly,
    { tools: ['kubectl'] },
  ],
  ['the older key is retired as the guide says, without --force', keys.rotateKey],
  ["ten of Kyverno's rules are migrated, and deny", migrating.migrateRules],
]

tellStory('the story of one cluster, from the trial to Deny', STEPS)
