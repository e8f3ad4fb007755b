import { expect } from 'vitest'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { readBlocks } from '../../cluster/parts/guide.ts'
import { workload } from '../../cluster/parts/objects.ts'
import type { Story } from './tool.ts'

export const APPLIED = { isApplied: true }

/** The shop's manifests: a Deployment and its settings. */
export function renderShop(image: string, { replicas = 1, colour = 'red' } = {}): object[] {
  const metadata = { name: 'web', namespace: 'shop' }
  return [
    workload('Deployment', image, metadata, { replicas }),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { colour } },
  ]
}

/** Plays the kubelet until the shop's Pods have exactly these images. */
async function waitForPods({ world: { shop } }: Story, images: readonly string[]): Promise<void> {
  await expect.poll(() => shop.runPods().then(() => shop.images('Pod'))).toEqual(images)
}

export async function releaseSigned(story: Story): Promise<void> {
  const { shop, stage } = story.world
  const { signed } = stage.images
  expect(await story.tool.release(renderShop(signed.tag))).toMatchObject(APPLIED)
  await waitForPods(story, [signed.pinned])
  expect(await shop.images('Deployment')).toEqual([signed.tag])

  const { generation } = (await shop.get('Deployment')).metadata
  const { length } = shop.calls()
  expect(await story.tool.heal()).toMatchObject(APPLIED)
  expect((await shop.get('Deployment')).metadata.generation).toBe(generation)
  expect(shop.calls().slice(length)).toEqual([])
}

export async function releaseUnsigned({ world, tool }: Story): Promise<void> {
  const { signed, unsigned } = world.stage.images
  const denial = `${ADMISSION_SAYS.notSignedBy(ADMISSION_SAYS.projectKey)}: ${unsigned.tag}`
  expect(await tool.release(renderShop(unsigned.tag))).toEqual({
    isApplied: false,
    message: expect.stringContaining(denial),
  })
  expect(await world.shop.images('Deployment')).toEqual([signed.tag])
  expect(await tool.release(renderShop(signed.tag, { colour: 'green' }))).toMatchObject(APPLIED)
}

export async function undoHandEdits(story: Story): Promise<void> {
  const { shop, stage } = story.world
  const { signed, alsoSigned } = stage.images
  for (const image of [alsoSigned.tag, signed.pinned]) {
    const { stdout } = await shop.kubectl(`set image deployment/web app=${image} -o json`)
    expect(stdout).toContain(`"image": "${image}"`)
    expect(await story.tool.heal()).toMatchObject(APPLIED)
    await expect.poll(() => shop.images('Deployment')).toEqual([signed.tag])
  }
  await waitForPods(story, [signed.pinned])
}

export async function outliveOutage(story: Story): Promise<void> {
  const { world, tool } = story
  const { shop, stage } = world
  const { signed, alsoSigned } = stage.images
  const changes = { replicas: 2, colour: 'blue' }

  await world.whileDown(async () => {
    expect(await tool.release(renderShop(signed.tag, changes))).toMatchObject(APPLIED)
    const settings = await stage.plane.api('GET', '/api/v1/namespaces/shop/configmaps/web')
    expect(JSON.parse(settings).data).toEqual({ colour: 'blue' })
    await waitForPods(story, [signed.pinned, signed.pinned])
    await shop.kubectl('delete pods --all')
    await waitForPods(story, [signed.pinned, signed.pinned])

    expect(await tool.release(renderShop(alsoSigned.tag, changes))).toEqual({
      isApplied: false,
      message: expect.stringContaining('failed calling webhook'),
    })
  })

  expect(await shop.images('Deployment')).toEqual([signed.tag])
  await world.follow(readBlocks('outage.md', 'After an outage', 'sh')[0])
  expect(await tool.retry()).toMatchObject(APPLIED)
  expect(await shop.images('Deployment')).toEqual([alsoSigned.tag])
  await waitForPods(story, [alsoSigned.pinned, alsoSigned.pinned])
}
