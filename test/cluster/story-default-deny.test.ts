import { describe } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import * as edits from './parts/story/default-deny/edits.ts'
import { exemptRewritten } from './parts/story/default-deny/rewritten.ts'
import * as steps from './parts/story/default-deny/steps.ts'
import { trustAttestingVendor } from './parts/story/default-deny/vendors.ts'
import { checkStarts } from './parts/story/invariants.ts'
import { admitVendorCopy } from './parts/story/steps/copies.ts'
import * as names from './parts/story/steps/names.ts'
import { hostTeams } from './parts/story/steps/teams.ts'
import { meetWrittenNames } from './parts/story/steps/written-names.ts'
import type { Pin } from './parts/story/story.ts'
import { FULL, type Step, tellStory } from './parts/story/tell.ts'

const STEPS: Step[] = [
  ['36 workloads run before Countersign is there', steps.startWorkloads],
  ['the cluster wants version tags, and forbids latest', names.addNameRules, FULL],
  ['beside signers on trial, it warns of exactly the images without a signer', steps.startTrial],
  ['the commands foretell what a digest does to those rules', names.foretellDigests, FULL],
  ['beside signers that deny, it warns of the same, and stops nothing', steps.denySigners],
  ['Deny without exceptions would stop just the workloads that are warned of', steps.denyTooEarly],
  ['the exceptions end the warnings', steps.addExceptions],
  [
    'Deny beside many more vendors stops no workload, and a Pod costs two calls',
    steps.denyByDefault,
  ],
  ['the rules about names meet the digests as foretold', names.meetDigests, FULL],
  ["a stranger's image stays out, as scan and simulate say", steps.keepStrangersOut],
  ['every workload comes back while the functions are down', steps.loseFunctions],
  ['every workload comes back while the registry is down', steps.loseRegistry, FULL],
  ['rules see the names as written, and the right tags get a digest', meetWrittenNames],
  ['no refresh or trial changes the verdict of a team', hostTeams, FULL],
  ['a vendor that only attests its platforms is trusted by one line', trustAttestingVendor, FULL],
  ["a required scan stops no workload, and admits no stranger's image", edits.requireScan, FULL],
  [
    'default deny for some namespaces leaves the signers to the others',
    edits.limitToNamespaces,
    FULL,
  ],
  ["a signer's own timeout stops none of its images", edits.giveSignerTimeout, FULL],
  [
    'the runbook blocks a signed and an exempt image, and the other workloads come back',
    edits.blockDigest,
    FULL,
  ],
  ['after these edits, every workload comes back without the functions', steps.loseFunctions, FULL],
  ['a workload whose images another webhook rewrites gets its exceptions', exemptRewritten, FULL],
  ["deleting a vendor's policy denies its images from the next refresh", steps.dropVendor, FULL],
  [
    "a vendor's copy passes through its origin, and a stranger's image does not",
    admitVendorCopy,
    FULL,
  ],
  ["Kyverno's CRD accepts the policy", steps.offerToKyverno, FULL],
]

const tell = (pin: Pin, steps: Step[]) =>
  tellStory('the story of default deny', steps, {
    variants: [{ pin, uploads: true, hasDefaultDeny: true }],
    check: checkStarts,
  })

tell('pods', STEPS)

describe('only in its main steps', FULL_ONLY, () => {
  const main = STEPS.filter(([, , options]) => options !== FULL)
  tell('workloads', main)
})
