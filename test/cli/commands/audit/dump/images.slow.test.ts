import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { runningPod } from '#test/fakes/running.ts'
import { type KeyName, type PushedImage, policyText } from '#test/fakes/world.ts'
import { runs } from '../setup.ts'
import {
  audit,
  policyWith,
  signed,
  signedPod,
  unsigned,
  unsignedPod,
  useDumps,
  world,
} from './setup.ts'

useDumps()

/** Points the image's tag to a new image. */
async function moveTag({ target, reference }: PushedImage, by: readonly KeyName[]) {
  const descriptor = await pushImage(target, { text: 'newer', tag: '1.0' })
  const signers = by.map((key) => world.signers[key])
  if (by.length > 0) await signImage(target, { descriptor, reference }, signers, 'tag')
  return descriptor.digest
}

async function readConfigDigest({ url, repository }: PushedImage['target'], digest: string) {
  const response = await fetch(`${url}/v2/${repository}/manifests/${digest}`, {
    headers: { accept: 'application/vnd.oci.image.manifest.v1+json' },
  })
  return ((await response.json()) as { config: { digest: string } }).config.digest
}

describe('the digest that runs', () => {
  test.each<[string, (image: PushedImage) => Promise<string> | string]>([
    ["containerd's", ({ reference, digest }) => `${reference}@${digest}`],
    ["Docker's", ({ digest }) => `docker-pullable://short@${digest}`],
    ["another repository's", ({ digest }) => `mirror.shop.test/copy@${digest}`],
    ['a config digest as', ({ target, digest }) => readConfigDigest(target, digest)],
    [
      "Docker's config digest as",
      async (each) => `docker://${await readConfigDigest(each.target, each.digest)}`,
    ],
  ])('%s imageID decides', async (_, toId) => {
    const { found, code } = await audit([
      runningPod('good', [[signed.tagged, await toId(signed)]]),
      runningPod('bad', [[unsigned.tagged, await toId(unsigned)]]),
    ])
    expect({ found, code }).toEqual({ found: ['bad fail'], code: 1 })
  })

  test.each([
    ['a container that has not started', '', /has not started/],
    ['a config that the tag does not have', `sha256:${'1'.repeat(64)}`, /only by its config/],
    ['an imageID without a digest', 'what:ever', /no SHA-256 digest/],
    ['an imported digest', `import-2026-03-01@sha256:${'1'.repeat(64)}`, /not found/],
  ])('%s is unknown, although the tag is signed', async (_, imageID, message) => {
    const { code, findings, workloads } = await audit([
      runningPod('web', [[signed.tagged, imageID]]),
    ])
    expect(findings).toMatchObject([{ type: 'unknown', message: expect.stringMatching(message) }])
    expect({ code, passed: workloads[0]?.passed }).toEqual({ code: 2, passed: [] })
  })

  test('a container that has not started neither hides a failure nor makes one', async () => {
    const { found } = await audit([
      runningPod('a', [[signed.tagged, ''], runs(unsigned)]),
      runningPod('b', [[unsigned.tagged, ''], runs(signed)]),
    ])
    expect(found).toEqual(['a fail', 'a unknown', 'b unknown'])
  })

  test('an image that no policy is about needs no digest and no registry', async () => {
    const policies = [policyWith('  matchImageReferences: [{glob: "ghcr.io/*"}]')]
    const pods = [runningPod('a', [[unsigned.tagged, '']]), unsignedPod('b')]
    expect((await audit(pods, { policies })).code).toBe(0)
    expect(world.registry.requests).toEqual([])
  })

  test('a digest in the spec decides, whatever the status says', async () => {
    const { found } = await audit([
      runningPod('good', [[signed.pinned, '']]),
      runningPod('bad', [[unsigned.pinned, runs(signed)[1]]]),
    ])
    expect(found).toEqual(['bad fail'])
  })

  test.each([
    ['initContainers', 'initContainerStatuses'],
    ['ephemeralContainers', 'ephemeralContainerStatuses'],
  ])('%s are judged too', async (list, statuses) => {
    const [image, imageID] = runs(unsigned)
    const spec = {
      containers: [{ name: 'a', image: signed.pinned }],
      [list]: [{ name: 'b', image }],
    }
    const pod = { ...signedPod('web'), spec, status: { [statuses]: [{ name: 'b', imageID }] } }
    expect((await audit([pod])).findings).toMatchObject([
      { type: 'fail', images: [{ image, digest: unsigned.digest }], reasons: [{ image }] },
    ])
  })

  test("a platform's manifest or config passes by the signed index that the tag names", async () => {
    const target = { url: world.registry.url, repository: 'multi' }
    const reference = `${world.registry.host}/multi`
    const { index, platforms } = await pushMultiArchImage(target, { text: 'multi', tag: '1.0' })
    await signImage(target, { descriptor: index, reference }, [world.signers.release], 'tag')
    const stranger = await pushImage(target, { text: 'stranger' })
    const pod = (name: string, id: string) => runningPod(name, [[`${reference}:1.0`, id]])
    const child = pod('child', `${reference}@${platforms.arm64.digest}`)
    const { found } = await audit([
      child,
      pod('config', await readConfigDigest(target, platforms.arm64.digest)),
      pod('stranger', `${reference}@${stranger.digest}`),
    ])
    expect(found).toEqual(['stranger fail'])
    world.registry.failures.add({ kind: 'status', status: 403 }, { on: /manifests\/1\.0/ })
    expect((await audit([child])).found).toEqual(['child unknown'])
  })

  test('an image volume by tag is unknown', async () => {
    const policies = [
      policyText(world.keys, {
        spec: `  images: [{name: volumes, expression: "object.spec.volumes.map(v, v.image.reference)"}]`,
        validations:
          '    - expression: (images.volumes + images.containers).all(i, verifyImageSignatures(i, [attestors.release]) > 0)',
      }),
    ]
    const pod = (name: string, reference: string) => ({
      ...signedPod(name),
      spec: {
        containers: [{ name: 'c0', image: other.pinned }],
        volumes: [{ image: { reference } }],
      },
    })
    const other = await world.push('beside', ['release'])
    const pods = [pod('a', signed.tagged), pod('b', signed.pinned), pod('c', unsigned.pinned)]
    expect((await audit(pods, { policies })).found).toEqual(['a unknown', 'c fail'])
  })

  test('a Pod that has finished runs nothing', async () => {
    const done = { ...unsignedPod('done'), status: { phase: 'Succeeded' } }
    const { code, report } = await audit([done, signedPod('web')])
    expect({ code, pods: report.clusters[0]?.pods }).toEqual({ code: 0, pods: 1 })
  })
})

describe('a tag that has changed', () => {
  test.each<[string, KeyName[], KeyName[], string[]]>([
    ['from a signed image to a signed one is no finding', ['release'], ['release'], []],
    [
      'from a signed image to an unsigned one stops a restart',
      ['release'],
      [],
      ['web cannot-restart'],
    ],
    ['from an unsigned image to a signed one still fails', [], ['release'], ['web fail']],
  ])('%s', async (_, before, after, expected) => {
    const image = await world.push(`moved-${before.length}-${after.length}`, before)
    await moveTag(image, after)
    expect((await audit([runningPod('web', [runs(image)])])).found).toEqual(expected)
  })

  test('a tag that is gone stops a restart, and one that cannot be read is unknown', async () => {
    const on = /signed\/manifests\/1\.0/
    const body = '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}'
    const remove = world.registry.failures.add({ kind: 'status', status: 404, body }, { on })
    expect((await audit([signedPod('web')])).findings).toMatchObject([
      { type: 'cannot-restart', message: `tag ${signed.tagged} is gone from the registry` },
    ])
    remove()
    for (const status of [403, 404]) {
      const fix = world.registry.failures.add({ kind: 'status', status }, { on })
      expect((await audit([signedPod('web')])).found).toEqual(['web unknown'])
      fix()
    }
  })

  test('a Pod depends on its tag only if mutate has pinned it, and templates keep their tags', async () => {
    const image = await world.push('moved-pinned', ['release'])
    const digest = await moveTag(image, [])
    const written = runningPod('web-0', [[image.pinned, '']], {
      owner: ['apps/v1', 'StatefulSet', 'web'],
    })
    const pods = [withMetadata(written, { annotations: { [OUTCOMES_ANNOTATION]: '{}' } })]
    expect((await audit(pods, { cluster: { pin: 'workloads' } })).found).toEqual([])
    expect((await audit([written], { cluster: { pin: 'pods' } })).found).toEqual([])
    expect((await audit(pods, { cluster: { pin: 'pods' } })).findings).toMatchObject([
      { type: 'cannot-restart', message: expect.stringContaining(`has moved to ${digest}`) },
    ])
  })

  test('a policy that demands digests and pins none would refuse a new Pod', async () => {
    const policies = [policyWith('  validationConfigurations: {mutateDigest: false}')]
    expect((await audit([signedPod('web')], { policies })).findings).toMatchObject([
      { type: 'cannot-restart', message: expect.stringContaining('does not have a digest') },
    ])
  })
})
