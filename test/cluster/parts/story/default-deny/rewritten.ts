import { expect } from 'vitest'
import { pod, workload } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import { deployInFullRun } from '../deploying.ts'
import { listFailing } from '../invariants.ts'
import type { Story } from '../story.ts'
import { OWN, VENDORS } from '../workloads.ts'
import { DENYING_LABEL } from './edits.ts'
import { printExceptionsTo } from './vendors.ts'

const NAME = 'cached'

/** Default deny comes to a namespace in which another webhook sends a workload's Pods to a pull-through cache. */
export async function exemptRewritten(story: Story): Promise<void> {
  const { builds, project, stage } = story
  const { kubectl } = stage.plane
  const written = await builds.push(`${stage.registry.host}/hub/proxy:1`)
  const cached = written.tag.replace('/hub/', '/cache/hub/')
  await builds.setTag({ ...written, tag: cached })
  story.intent = { ...story.intent!, exempt: [story.intent?.exempt ?? [], cached].flat() }
  await stage.namespace(NAME)
  await stage.neighbours.mutatePods(NAME, ({ metadata }) =>
    metadata.labels?.app === NAME
      ? [{ op: 'replace', path: '/spec/containers/0/image', value: cached }]
      : [],
  )
  const manifest = workload('Deployment', written.tag, { name: NAME, namespace: NAME })
  story.asked.push(NAME)
  succeeded(await kubectl('apply -f -', manifest))
  await story.settle()

  succeeded(await kubectl(`label namespace ${NAME} ${DENYING_LABEL}=enforced`))
  await printExceptionsTo(story, `policies/${NAME}.yaml`, [OWN, VENDORS, NAME])
  succeeded(await project.run('lint --strict'))
  const whatIf = await story.whatIf()
  expect([whatIf.exitCode, listFailing(whatIf)]).toEqual([0, []])
  await deployInFullRun(story, {})

  story.asked.push(NAME)
  succeeded(await kubectl(`rollout restart deployment ${NAME} -n ${NAME}`))
  await story.settle()
  const created = { ...manifest, metadata: { name: 'again' } }
  expect(await story.tryCreating(created, NAME)).toEqual({ refusal: undefined, warnings: [] })
  // Only the template has this name, so no Pod may run it.
  expect((await story.tryCreating(pod(written.tag), NAME)).refusal).toContain('default-deny')
  succeeded(await kubectl(`delete deployment ${NAME} -n ${NAME} --cascade=foreground`))
}
