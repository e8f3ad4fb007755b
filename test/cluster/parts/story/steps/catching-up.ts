import { deployOrUpload } from '../deploying.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import {
  addCluster,
  applyWorkloads,
  choosePinning,
  exemptVendors,
  pushFirstBuilds,
} from './arriving.ts'
import { translateRules } from './migrating.ts'

/** Takes the cluster to where the first half leaves it, with one deployment and without the releases. */
export async function catchUp(story: Story): Promise<void> {
  const { builds, workloads, project } = story
  await pushFirstBuilds(story)
  // The key rotation has signed the oldest images again.
  for (const { image } of workloads.filter(({ isOldest }) => isOldest))
    await builds.sign(builds.find(image), 'image-signing')
  choosePinning(story)
  await applyWorkloads(story)

  await addCluster(story)
  project.edit(POLICY, (policy) => policy.setIn(['spec', 'validationActions'], ['Deny']))
  const exempt = exemptVendors(story)
  await translateRules(story)
  await deployOrUpload(story, { denies: true, exempt, keys: ['image-signing'], hasRules: true })
  await story.replacePods(workloads)
}
