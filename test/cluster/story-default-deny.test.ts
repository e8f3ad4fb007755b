import * as steps from './parts/story/default-deny/steps.ts'
import { checkStarts } from './parts/story/invariants.ts'
import { tellStory } from './parts/story/tell.ts'

tellStory(
  'the story of default deny',
  [
    ['36 workloads run before Countersign is there', steps.startWorkloads],
    ['beside signers on trial, it warns of exactly the images without a signer', steps.startTrial],
    ['beside signers that deny, it warns of the same, and stops nothing', steps.denySigners],
    [
      'Deny without exceptions would stop just the workloads that are warned of',
      steps.denyTooEarly,
    ],
    ['the exceptions end the warnings', steps.addExceptions],
    ['Deny stops no workload, and a Pod costs two calls', steps.denyByDefault],
    ["a stranger's image stays out, as scan and simulate say", steps.keepStrangersOut],
    ['every workload comes back while the functions are down', steps.loseFunctions],
    ['every workload comes back while the registry is down', steps.loseRegistry, { only: 'full' }],
    ["deleting a vendor's policy denies its images from the next refresh", steps.dropVendor],
    ["Kyverno's CRD accepts the policy", steps.offerToKyverno],
  ],
  { variants: [{ pin: 'pods', uploads: true, hasDefaultDeny: true }], check: checkStarts },
)
