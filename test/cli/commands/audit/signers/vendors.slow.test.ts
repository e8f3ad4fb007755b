import { describe, expect, onTestFinished, test } from 'vitest'
import type { Signer } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { bySigner, notaryPolicy, PROFILE, pushWithEnvelopes } from '#test/fakes/aws-signer.ts'
import { mint, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { runningPod } from '#test/fakes/running.ts'
import { PROVENANCE, pushSignedReferrer } from '#test/fakes/signed-referrer.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { audit, byRun, DOWN, list, podOf, push, useProject, world } from './project.ts'

useProject()

const SBOM = 'https://cyclonedx.org/bom'
const ARCHITECTURES = ['s390x', 'amd64', 'arm64']

type Step = (image: PushedImage) => Promise<unknown>

const keyless = () => byRun()
const stranger = () => byRun({ repository: 'acme/other' })
const knownKey = () => world.signers.release
const unknownKey = () => world.signers.other
const nothing: Step = async () => undefined
const signs =
  (by: () => Signer): Step =>
  (image) =>
    signImage(image.target, image, [by()], 'tag')
const attests =
  (by: () => Signer, predicateType: string): Step =>
  (image) =>
    attest(image.target, image, by(), { predicateType, predicate: {}, layout: 'dsse' })
const onAll = (step: Step) => ARCHITECTURES.map(() => step)

/** Pushes an index, and takes one of the steps for each of its platforms. */
async function pushIndex(steps: readonly Step[]) {
  const image = await push([])
  const manifests = []
  for (const [at, architecture] of ARCHITECTURES.entries()) {
    const descriptor = await pushImage(image.target, { text: image.tagged, architecture })
    await steps[at]?.({ ...image, descriptor, digest: descriptor.digest })
    manifests.push({ ...descriptor, platform: { os: 'linux', architecture } })
  }
  const body = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  const descriptor = await pushManifest(image.target, body, { tag: '1.0' })
  return { ...image, descriptor, digest: descriptor.digest, manifests }
}

describe('an index', () => {
  testVariants<[string, Step, object]>(
    [
      [
        'keyless signatures',
        signs(keyless),
        { status: 'keyless', identities: ['acme_shop_release'] },
      ],
      [
        'signatures by a known key',
        signs(knownKey),
        { status: 'known-key', attestors: ['signed/release'] },
      ],
      ['SBOMs', attests(keyless, SBOM), { status: 'attested', attestation: { intoto: SBOM } }],
    ],
    oneIn(3),
  )('with %s on every platform has their signer', async (_, step, listed) => {
    const pods = [podOf(await pushIndex(onAll(step)))]
    expect((await list(pods)).images).toMatchObject([{ ...listed, perPlatform: true }])
    expect((await audit(pods, { args: ['--signers'] })).out).toContain('on each platform')
  })

  testVariants<[string, Step[], string, string]>(
    [
      [
        'one platform is unsigned',
        [nothing, signs(keyless), signs(keyless)],
        'unsigned',
        '"linux/s390x": no signer',
      ],
      [
        'only one is attested',
        [nothing, nothing, attests(knownKey, SBOM)],
        'unsigned',
        '"linux/arm64": attested by signed/release',
      ],
      [
        'one has another signer',
        [signs(stranger), signs(keyless), signs(keyless)],
        'unsigned',
        'acme/other',
      ],
      [
        'one has only an SBOM',
        [attests(keyless, SBOM), signs(keyless), signs(keyless)],
        'unsigned',
        SBOM,
      ],
      [
        'the key is unknown',
        onAll(attests(unknownKey, SBOM)),
        'unknown-key',
        '"linux/s390x": signed by an unknown key',
      ],
    ],
    oneIn(3),
  )('has no signer, and points to its platforms, if %s', async (_, steps, status, note) => {
    const [listed] = (await list([podOf(await pushIndex(steps))])).images
    expect(listed).toMatchObject({ status, identities: [], attestors: [] })
    expect([listed?.perPlatform, listed?.notes.join()]).toEqual([
      undefined,
      expect.stringContaining(note),
    ])
  })

  test('is listed in place of the signed platform that a node reports', async () => {
    const image = await pushIndex(onAll(signs(keyless)))
    const { images } = await list([podOf({ ...image, digest: image.manifests[1]!.digest })])
    expect(images).toMatchObject([{ digest: image.digest, perPlatform: true }])
  })

  test('is unknown if one platform cannot be read', async () => {
    const image = await pushIndex(onAll(signs(keyless)))
    world.registry.failures.add(DOWN, { on: new RegExp(image.manifests[0]!.digest.slice(7)) })
    expect(await list([podOf(image)])).toMatchObject({
      exitCode: 2,
      images: [{ status: 'unknown', identities: [] }],
    })
  })

  test('without signatures costs few requests, and no pull of a platform', async () => {
    const image = await pushIndex([])
    world.registry.requests.length = 0
    expect((await list([podOf(image)])).images).toMatchObject([{ status: 'unsigned', notes: [] }])
    const urls = world.registry.requests
      .map(({ url }) => url)
      .filter((url) => image.manifests.some(({ digest }) => url.includes(digest.slice(7))))
    expect(urls.length).toBeLessThanOrEqual(10)
    expect(urls.join()).not.toContain('manifests/sha256:')
  })
})

testVariants<[string, Step, Step[], object]>(
  [
    [
      'by a known key',
      attests(knownKey, PROVENANCE),
      [],
      { attestation: { intoto: PROVENANCE }, identities: [] },
    ],
    [
      'in a referrer',
      ({ target, descriptor }) => pushSignedReferrer(target, descriptor, { by: [byRun()] }),
      [],
      { attestation: { referrer: PROVENANCE } },
    ],
    [
      'on the platforms',
      nothing,
      onAll(attests(keyless, PROVENANCE)),
      { attestation: { intoto: PROVENANCE }, perPlatform: true },
    ],
  ],
  oneIn(3),
)('provenance %s is preferred to a keyless SBOM', async (_, step, steps, listed) => {
  const image = await pushIndex(steps)
  await attests(stranger, SBOM)(image)
  await step(image)
  expect((await list([podOf(image)])).images).toMatchObject([listed])
})

describe('a Notary signature', () => {
  const root = mintRoot({ subject: NOTARY_NAME('root') })

  test.each([
    ['release', 'release'],
    ['Müller, "Sons" ', 'M\\c3\\bcller\\, \\"Sons\\"\\20'],
  ])('by %j shows a subject that a policy takes', async (name, shown) => {
    const image = await push([])
    await signNotary(image.target, image.descriptor, [
      mint({ issuer: root, subject: NOTARY_NAME(name) }),
      root,
    ])
    const [pods, subject] = [[podOf(image)], `C=US, ST=WA, O=Example, CN=${shown}`]
    expect((await list(pods)).images).toMatchObject([
      { status: 'unknown-key', notarySubjects: [subject] },
    ])
    for (const flag of ['--signers', '--print-policies']) {
      const { out, err } = await audit(pods, { args: [flag] })
      expect(out + err).toContain(`Notary signature with the unverified subject "${subject}"`)
      expect(out + err).toContain('--notary-root FILE --notary-identity NAME --print-policy')
    }
    const policy = notaryPolicy({
      identities: [`x509.subject: ${subject}`],
      notary: { certs: { value: pemOf(root) } },
    })
    const [known] = (await list(pods, { policies: [JSON.stringify(policy)] })).images
    expect([known?.status, known?.notarySubjects]).toEqual(['known-key', undefined])
  })

  test('by AWS Signer shows its signing profile', async () => {
    const image = await pushWithEnvelopes(world.registry, 'aws/agent', bySigner())
    expect((await list([runningPod('web', [[image, image]])])).images).toMatchObject([
      { notarySubjects: [PROFILE] },
    ])
  })
})

testVariants<[string, Step, boolean, object]>(
  [
    ['has the keyless signer of its origin', signs(keyless), false, { status: 'keyless' }],
    ['has the key of its origin', signs(knownKey), false, { status: 'known-key' }],
    [
      'has the provenance of its origin',
      attests(keyless, PROVENANCE),
      false,
      { status: 'attested' },
    ],
    ['is unsigned once both have answered', nothing, false, { status: 'unsigned' }],
    ['is unknown while its origin is down', nothing, true, { status: 'unknown' }],
  ],
  oneIn(3),
)('a copy is listed under its vendor, and %s', async (_, step, isDown, listed) => {
  const company = await startRegistry()
  onTestFinished(() => company.close())
  const image = await push([])
  await step(image)
  const { repository } = image.target
  await pushImage(
    { url: company.url, repository: `copies/${repository}` },
    { text: repository, tag: 'ours' },
  )
  if (isDown) world.registry.failures.add(DOWN)
  const [origin, prefix] = [world.registry.host, `${company.host}/copies`]
  const config = { registries: { plainHttp: [origin, company.host], copies: [{ prefix, origin }] } }
  const reference = `${prefix}/${repository}`
  const { owners } = await list([podOf({ ...image, reference, tagged: `${reference}:ours` })], {
    config,
  })
  expect(owners).toMatchObject([
    { owner: `${origin}/acme`, images: [{ ...listed, origin: `${image.reference}:ours` }] },
  ])
})
