import { addScanPolicy, forEveryImage, writePolicy } from '../story/default-deny/edits.ts'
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
import { OWN } from '../story/workloads.ts'
import { commitProject, DEPLOY, runAll, waitUntilInForce } from './project.ts'

/** The workload whose vendor signs nothing, and attests its provenance. */
export const ATTESTED = 'certificates'

export const ATTESTED_POLICY = 'policies/built-by-vendor.yaml'

const nameRelease = (story: Story, version: string) =>
  story.find(ATTESTED).image.replace(/1$/, version)

/** Images that no version may admit. The vendor has attested the stranger's, but not its own second release. */
export function listForbidden(story: Story): string[] {
  const own = [nameIntruder(story), nameIntruder(story, `${OWN}/unscanned`)]
  return [...own, nameStranger(story), nameRelease(story, '2')]
}

/** The previous release cannot print this policy, so it is the one from the guide to SBOMs with another type. */
async function trustProvenance(story: Story): Promise<void> {
  const { builds } = story
  const data = createBuilder(story)
  for (const image of [nameRelease(story, '1'), nameStranger(story)])
    await builds.attest(builds.find(image), 'provenance.json')
  await builds.push(nameRelease(story, '2'))
  writePolicy(story, 'built-by-vendor', [nameRelease(story, '*')], {
    attestors: [
      { name: 'builder', cosign: { key: { data }, ctlog: { insecureIgnoreTlog: true } } },
    ],
    attestations: [{ name: 'provenance', intoto: { type: 'https://slsa.dev/provenance/v1' } }],
    validations: forEveryImage(
      'verifyAttestationSignatures(image, attestations.provenance, [attestors.builder]) > 0',
      'an image has no provenance from its vendor',
    ),
  })
}

/** Takes the project to default deny, with the verified list and the digest map. */
export async function protectCluster(story: Story): Promise<void> {
  await trustProvenance(story)
  // The new defaults move the scan to a webhook of its own, which changes the list's entries.
  await addScanPolicy(story, [OWN])
  await translateRules(story)
  await runAll(story, 'countersign clusters add prod-eu --context test --with replacements --yes')
  for (const file of [POLICY, DEFAULT_DENY, ...SIGNING_VENDORS.map(nameVendorPolicy)])
    setAction(story, file, 'Deny')
  const exempt = (await printExceptions(story)).filter((each) => each !== nameRelease(story, '1'))
  await runAll(story, DEPLOY, 'countersign sync')
  await commitProject(story)
  await runAll(story, 'git tag good')
  await waitUntilInForce(story)
  const keys = ['image-signing', 'builder', ...SIGNING_VENDORS] as const
  story.intent = { denies: true, covered: '', exempt, keys }
  await story.replacePods(story.workloads)
  await runAll(story, 'countersign sync --refresh-only')
}
