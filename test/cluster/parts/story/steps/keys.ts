import { expect } from 'vitest'
import { succeeded } from '../../workspace.ts'
import { deploy, expectStop } from '../deploying.ts'
import { listFailing } from '../invariants.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import { expectCleanWhatIf } from './arriving.ts'

const ONE_KEY = '[attestors.project]'
const BOTH_KEYS = '[attestors.project, attestors.older]'
const EXPRESSION = ['spec', 'variables', 0, 'expression']

/** Edits the policy as "Trust both keys" in the guide to rotating a key says. */
export function trustBothKeys({ project }: Story): void {
  const cosign = { key: { data: project.olderKey }, ctlog: { insecureIgnoreTlog: true } }
  project.edit(POLICY, (policy) => {
    policy.addIn(['spec', 'attestors'], { name: 'older', cosign })
    policy.setIn(EXPRESSION, String(policy.getIn(EXPRESSION)).replace(ONE_KEY, BOTH_KEYS))
  })
}

/** Edits the policy as "List those images" says. */
function removeOlderKey({ project }: Story): void {
  project.edit(POLICY, (policy) => {
    policy.deleteIn(['spec', 'attestors', 1])
    policy.setIn(EXPRESSION, String(policy.getIn(EXPRESSION)).replace(BOTH_KEYS, ONE_KEY))
  })
}

/** One of the two oldest workloads is scaled to zero, and a CronJob goes back to a build from their time. */
async function leaveOlderImagesIdle(story: Story): Promise<void> {
  const backup = story.find('backup')
  backup.image = (await story.builds.push(backup.image.replace(/1$/, '0'), 'older')).tag
  story.find('export').replicas = 0
  succeeded(await story.tools.kubectl.apply())
  await story.settle()
}

/** Somebody removes the older key too early, and then signs all that runs with the new one. */
export async function removeKeyTooEarly(story: Story): Promise<void> {
  const { project, builds } = story
  await leaveOlderImagesIdle(story)
  expect((await project.audit()).attestors).toContainEqual(
    expect.objectContaining({ attestor: 'older', images: 3, alone: 3 }),
  )
  removeOlderKey(story)
  await expectStop(story, ['auth', 'backup', 'export'])
  await builds.sign(builds.find(story.find('auth').image), 'image-signing')
  trustBothKeys(story)
}

/** It is still too early, because of the workloads without Pods. */
export async function removeKeyAgain(story: Story): Promise<void> {
  removeOlderKey(story)
  await expectStop(story, ['backup', 'export'])
  trustBothKeys(story)
}

/** Follows the rest of the guide, until the older key is not trusted any more. */
export async function rotateKey(story: Story): Promise<void> {
  const { builds } = story
  removeOlderKey(story)
  const whatIf = await story.whatIf()
  expect(listFailing(whatIf)).toEqual(['backup', 'export'])
  const listed = whatIf.clusters[0]!.workloads.flatMap(({ findings }) => findings)
    .filter(({ isNew, type }) => isNew && (type === 'fail' || type === 'cannot-restart'))
    .flatMap(({ reasons }) => reasons)
  for (const { image } of listed) await builds.sign(builds.find(image), 'image-signing')

  await expectCleanWhatIf(story)
  // This is the passing `npm run deploy` of every run, so it must not become an upload.
  await deploy(story, { keys: ['image-signing'] })
  const idle = story.find('export')
  idle.replicas = 1
  story.ask(idle)
  succeeded(await story.tools.kubectl.apply())
  await story.replacePods(story.pick('auth', 'backup'))
}
