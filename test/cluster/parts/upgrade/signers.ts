import { expect } from 'vitest'
import { addScanPolicy } from '../story/default-deny/edits.ts'
import { nameStranger } from '../story/default-deny/strangers.ts'
import {
  createBuilder,
  DEFAULT_DENY,
  nameVendorPolicy,
  printExceptions,
  SIGNING_VENDORS,
  setAction,
} from '../story/default-deny/vendors.ts'
import { nameIntruder } from '../story/invariants.ts'
import { POLICY } from '../story/project.ts'
import { translateRules } from '../story/steps/migrating.ts'
import type { Story } from '../story/story.ts'
import { OWN, VENDORS } from '../story/workloads.ts'
import { addBundle } from './bundle.ts'
import { DEPLOY, runAll, waitUntilInForce } from './project.ts'

/** The workload whose vendor signs nothing, and attests its provenance. */
export const ATTESTED = 'certificates'

/** The workload whose vendor has begun to sign. Its policy is on trial, so its image still needs an exception. */
export const ON_TRIAL = 'autoscaler'

/** The workload that gets a vendor's agent, and so needs an exception from another namespace. */
export const WITH_AGENT = 'report'

export const WIDE_EXCEPTION = `${VENDORS}/agent`

export const ATTESTED_POLICY = 'policies/built-by-vendor.yaml'
const TRIAL_POLICY = 'policies/on-trial.yaml'

const nameRelease = (story: Story, name: string, version: string) =>
  story.find(name).image.replace(/1$/, version)

/**
 * Images that no version may admit. The attesting vendor has attested the stranger's image, but not
 * its own second release. The second release of the vendor on trial is signed, and has no exception.
 */
export function listForbidden(story: Story): string[] {
  const own = [nameIntruder(story), nameIntruder(story, `${OWN}/unscanned`)]
  const releases = [ATTESTED, ON_TRIAL].map((name) => nameRelease(story, name, '2'))
  return [...own, nameStranger(story), ...releases]
}

function printPolicy(story: Story, name: string, flags: string): Promise<void> {
  const print = `--print-policy --images '${nameRelease(story, name, '*')}'`
  return runAll(story, `countersign verify ${story.find(name).image} ${print} ${flags}`)
}

async function trustProvenance(story: Story): Promise<void> {
  const { builds } = story
  createBuilder(story)
  for (const image of [story.find(ATTESTED).image, nameStranger(story)])
    await builds.attest(builds.find(image), 'provenance.json')
  await builds.push(nameRelease(story, ATTESTED, '2'))
  const signer = '--key builder.pub --type slsaprovenance1'
  await printPolicy(story, ATTESTED, `${signer} --output-file ${ATTESTED_POLICY}`)
}

async function startTrial(story: Story): Promise<void> {
  const { builds, project, stage } = story
  stage.workspace.write('team.pub', project.createKey('team'))
  await builds.sign(builds.find(story.find(ON_TRIAL).image), 'team')
  await builds.push(nameRelease(story, ON_TRIAL, '2'), 'team')
  await printPolicy(story, ON_TRIAL, `--key team.pub --output-file ${TRIAL_POLICY}`)
  setAction(story, TRIAL_POLICY, 'Audit')
}

/** The exception has no condition, so it applies in every namespace. */
function exemptAgent({ project, injected }: Story): void {
  project.write('policies/agent.yaml', {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { namespace: VENDORS, name: 'agent' },
    spec: {
      policyRefs: [{ name: 'default-deny', kind: 'ImageValidatingPolicy' }],
      images: [injected.agent],
    },
  })
  project.edit('countersign.yaml', (config) =>
    config.setIn(['exceptions', 'clusterWide'], [WIDE_EXCEPTION]),
  )
}

/** Writes a project with default deny, the verified list, the digest map and the controller. */
export async function writeProject(story: Story): Promise<void> {
  await trustProvenance(story)
  await addScanPolicy(story, [OWN])
  await translateRules(story)
  const add = 'countersign clusters add prod-eu --context test --with controller,replacements --yes'
  await runAll(story, add)
  for (const file of [
    POLICY,
    DEFAULT_DENY,
    ATTESTED_POLICY,
    ...SIGNING_VENDORS.map(nameVendorPolicy),
  ])
    setAction(story, file, 'Deny')
  exemptAgent(story)
  const attested = story.find(ATTESTED).image
  const exempt = (await printExceptions(story)).filter((each) => each !== attested)
  expect(story.project.read('policies/exceptions.yaml')).not.toContain(story.injected.agent)
  await startTrial(story)
  const keys = ['image-signing', 'builder', ...SIGNING_VENDORS] as const
  story.intent = { denies: true, covered: '', exempt, keys }
}

/** Deploys that project with a bundle, and gives every workload a Pod that has met its functions. */
export async function protectCluster(story: Story): Promise<void> {
  // A bundle names the endpoint, which only the first deployment records.
  await runAll(story, DEPLOY)
  await addBundle(story)
  await runAll(story, DEPLOY, 'countersign sync')
  await waitUntilInForce(story)
  await story.replacePods(story.workloads)
}
