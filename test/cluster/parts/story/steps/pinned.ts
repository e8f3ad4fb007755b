import { expect } from 'vitest'
import { PINNING_SAYS } from '#test/sentences/admission.ts'
import { imagesOf } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import type { Story } from '../story.ts'
import { nameMigration } from '../tools/helm.ts'

// These steps are taken only where workloads are pinned.

/** A workload from before Countersign keeps its tag until its next image, so the release gets another moving tag. */
export async function pinHelmRelease(story: Story): Promise<void> {
  const web = story.find('web')
  const build = await story.builds.push(web.image.replace(/1$/, 'stable'), 'image-signing')
  web.image = build.tag
  story.ask(web)
  story.askForMigration(web)
  succeeded(await story.tools.helm4.apply())
  expect(imagesOf(await story.read(web))).toEqual([build.pinned])
}

/** The pinned Deployment restarts on its old build while the hook runs the new one, and Helm's user is told so. */
export async function releaseTwoBuilds(story: Story): Promise<void> {
  const web = story.find('web')
  const [stored = ''] = imagesOf(await story.read(web))
  const build = await story.builds.push(web.image, 'image-signing')
  await story.project.recycle()
  story.ask(web)
  story.askForMigration(web)
  const { stderr } = succeeded(await story.tools.helm4.restart([web]))
  await story.settle()

  expect(story.listStarted(web.name)).toEqual([story.builds.find(stored)])
  expect(story.listStarted(nameMigration(web))).toEqual([build])
  expect(stderr).toMatch(new RegExp(`${PINNING_SAYS.moved('\\S+')}.*${PINNING_SAYS.twoBuilds}`))
  expect(stderr).toContain(build.digest)
}

/** Somebody gives a workload a digest by hand, which then has to outlast every apply of its tag. */
export async function setDigestByHand(story: Story): Promise<void> {
  const catalog = story.find('catalog')
  const { pinned } = story.builds.find(catalog.image)
  story.ask(catalog)
  const line = `set image -n ${catalog.namespace} deployment/${catalog.name} app=${pinned}`
  succeeded(await story.stage.plane.kubectl(line))
  succeeded(await story.tools.gitops.apply())
  expect(imagesOf(await story.read(catalog))).toEqual([pinned])
}
