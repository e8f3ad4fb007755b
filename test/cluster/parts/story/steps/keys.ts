import { expect } from 'vitest'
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

/** Follows the rest of that guide, until the older key is not trusted any more. */
export async function rotateKey(story: Story): Promise<void> {
  const { project, builds } = story
  const oldest = story.workloads.filter(({ isOldest }) => isOldest)
  expect((await project.audit()).attestors).toContainEqual(
    expect.objectContaining({ attestor: 'older', images: 2, alone: 2 }),
  )

  project.edit(POLICY, (policy) => {
    policy.deleteIn(['spec', 'attestors', 1])
    policy.setIn(EXPRESSION, String(policy.getIn(EXPRESSION)).replace(BOTH_KEYS, ONE_KEY))
  })
  const whatIf = await story.whatIf()
  expect(listFailing(whatIf)).toEqual(['auth', 'export'])
  const listed = whatIf.clusters[0]!.workloads.flatMap(({ findings }) => findings)
    .filter(({ isNew, type }) => isNew && type === 'fail')
    .flatMap(({ reasons }) => reasons)
  for (const { image } of listed) await builds.sign(builds.find(image), 'image-signing')

  await expectCleanWhatIf(story)
  await story.deploy({ keys: ['image-signing'] })
  await story.replacePods(oldest)
}
