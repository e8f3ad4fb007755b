import { expect, onTestFinished, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { byRun, DOWN, list, podOf, push, world } from './project.ts'

export function testMirrors(
  rows: [name: string, isSigned: boolean, askOrigin: boolean, isDown: boolean, status: string][],
): void {
  test.each(rows)('with a mirror, %s', async (_, isSigned, askOrigin, isDown, status) => {
    const mirror = await startRegistry()
    onTestFinished(() => mirror.close())
    const image = await push([])
    const target = { ...image.target, url: mirror.url }
    await pushImage(target, { text: target.repository, tag: '1.0' })
    if (isSigned) await signImage(target, image, [byRun()], 'tag')
    if (isDown) mirror.failures.add(DOWN)
    const origin = world.registry.host
    const mirrors = [{ origin, endpoints: [mirror.host], askOrigin }]
    const config = { registries: { plainHttp: [origin, mirror.host], mirrors } }
    expect(await list([podOf(image)], { config })).toMatchObject({
      exitCode: status === 'unknown' ? 2 : 0,
      images: [{ status }],
    })
  })
}
