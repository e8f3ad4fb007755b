import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type KeyName, podWith } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { AUDIT, by, createDocuments, exception, forEvery, start } from './setup.ts'

// Which policies count as signers for default deny, and that their webhook plays no part in it.

const world = await createWorld()
const { host } = world.registry
const { signer, shopWith, defaultDeny } = createDocuments(world)

const TYPES = {
  scan: 'https://cosign.sigstore.dev/attestation/vuln/v1',
  provenance: 'https://slsa.dev/provenance/v1',
}
type Kind = keyof typeof TYPES

async function push(name: string, keys: KeyName[], ...kinds: Kind[]) {
  const image = await world.push(`shop/${name}`, keys)
  for (const kind of kinds) {
    const attested = { predicateType: TYPES[kind], predicate: { ok: true }, layout: 'tag' } as const
    await attest(image.target, image, world.signers.other, attested)
  }
  return image
}

const [signed, unsigned, scanned, signedAndScanned, built] = await Promise.all([
  push('signed', ['release']),
  push('unsigned', []),
  push('scanned', [], 'scan'),
  push('both', ['release'], 'scan'),
  push('built', [], 'provenance'),
])

const has = (kind: Kind) =>
  `verifyAttestationSignatures(i, attestations.${kind}, [attestors.other]) > 0`
const SIGNED = `${by('release')} > 0`
const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }
const attestations = Object.entries(TYPES).map(([name, type]) => ({ name, intoto: { type } }))

function requiring(tests: string[], spec = {}, annotated?: Kind) {
  const annotations = annotated ? { 'countersign.dev/signer': annotated } : {}
  const policy = shopWith(tests, { attestations, ...spec })
  return { ...policy, metadata: { name: 'shop', annotations } }
}

const selecting = (selectors: object) => ({
  matchConstraints: { ...defaultDeny().spec.matchConstraints, ...selectors },
})
const inNamespace = (name: string) =>
  selecting({ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } } })
const OUTSIDE_LABS = selecting({
  namespaceSelector: { matchExpressions: [{ key: 'lab', operator: 'DoesNotExist' }] },
})

const SEAL_ONLY = { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } }
const NO_SIGNER = 'no policy names a signer for image'
const NAME_BOTH = 'name both policies in its policyRefs'
const deployment = (image: string): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace: 'shop' })
const containing = (text: string | undefined) => text && expect.stringContaining(text)

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

describe('only a signer adds trust', () => {
  const exempt = exception(['shop'], { images: [`${host}/shop/*`] })
  const ANNOTATE = 'add the annotation countersign.dev/signer: provenance'
  const OWN_VALIDATION = 'give the signature a validation of its own'
  const scanOnly = { attestations: attestations.slice(0, 1) }

  test.each<[string, object[], string, string | undefined]>([
    ['a scan', [requiring([has('scan')], scanOnly)], scanned.tagged, NO_SIGNER],
    [
      'a scan in another webhook',
      [requiring([has('scan')], { ...scanOnly, ...TIMEOUT })],
      scanned.tagged,
      NO_SIGNER,
    ],
    ['provenance', [requiring([has('provenance')])], built.tagged, ANNOTATE],
    [
      'provenance in another webhook',
      [requiring([has('provenance')], TIMEOUT)],
      built.tagged,
      ANNOTATE,
    ],
    [
      'annotated provenance in another webhook',
      [requiring([has('provenance')], TIMEOUT, 'provenance')],
      built.tagged,
      undefined,
    ],
    [
      'annotated provenance in place of a signature',
      [requiring([`${SIGNED} || ${has('provenance')}`], {}, 'provenance')],
      built.tagged,
      undefined,
    ],
    [
      'a scan in place of annotated provenance',
      [requiring([`${has('provenance')} || ${has('scan')}`], {}, 'provenance')],
      scanned.tagged,
      'policy shop does not require a signature',
    ],
    [
      'a signature and a scan',
      [requiring([`${SIGNED} && ${has('scan')}`])],
      signedAndScanned.tagged,
      undefined,
    ],
    [
      'a signature that the policy asks for only if there is no scan',
      [requiring([`${has('scan')} || ${SIGNED}`])],
      signedAndScanned.tagged,
      undefined,
    ],
    [
      'a signature in one validation with a check that fails, under an exception',
      [requiring([`${SIGNED} && !i.contains('signed')`]), exempt],
      signed.tagged,
      OWN_VALIDATION,
    ],
    [
      'that signature in a validation of its own',
      [requiring(["!i.contains('signed')", SIGNED]), exempt],
      signed.tagged,
      undefined,
    ],
    [
      'the signature without the scan, under an exception',
      [requiring([has('scan'), SIGNED]), exempt],
      signed.tagged,
      undefined,
    ],
    [
      'the scan without the signature, under an exception',
      [requiring([has('scan'), SIGNED]), exempt],
      scanned.tagged,
      NAME_BOTH,
    ],
    [
      'annotated provenance without the signature, under an exception',
      [requiring([`${has('provenance')} && ${SIGNED}`], {}, 'provenance'), exempt],
      built.tagged,
      NAME_BOTH,
    ],
  ])('decides about %s', async (_, documents, image, denial) => {
    const { admit } = await start(world, [...documents, defaultDeny()])
    for (const object of [podWith([image]), deployment(image)])
      expect((await admit(object)).denial).toEqual(containing(denial))
  })

  test('an ImageReview counts a scan as no signer either', async () => {
    const plain = { matchConditions: [], images: [] }
    const { post } = await start(world, [requiring([has('scan')], plain), defaultDeny(plain)], {
      cluster: { imageReview: true },
    })
    const spec = { namespace: 'shop', containers: [{ image: scanned.pinned }] }
    const review = { apiVersion: 'imagepolicy.k8s.io/v1alpha1', kind: 'ImageReview', spec }
    const response = await post(`/v1/prod/${TOKEN}/image-review`, review)
    expect(JSON.parse(await response.text()).status.allowed).toBe(false)
  })
})

describe('webhooks only save calls', () => {
  const LEFT_OUT = 'its selectors or match conditions leave this request out'

  testVariants<[string, object, object, string | undefined]>(
    [
      ['default deny is for one namespace', {}, inNamespace('shop'), undefined],
      ['default deny selects by labels that only its webhook sees', {}, OUTSIDE_LABS, undefined],
      ['both select by the same labels', OUTSIDE_LABS, OUTSIDE_LABS, undefined],
      ['the signer is for this namespace', inNamespace('shop'), {}, undefined],
      ['the signer is for another namespace', inNamespace('other'), {}, NO_SIGNER],
      ['the signer selects by labels that nobody can read', OUTSIDE_LABS, {}, 'an api login'],
      [
        "the signer's match condition leaves the request out",
        { matchConditions: [{ name: 'never', expression: 'request.namespace == "other"' }] },
        {},
        LEFT_OUT,
      ],
      [
        'the signer reads the time',
        { ...TIMEOUT, ...forEvery(`${SIGNED} && time.now() > timestamp('2020-01-01T00:00:00Z')`) },
        {},
        undefined,
      ],
    ],
    oneIn(2),
  )('decides about a signed image if %s', async (_, ofSigner, ofDefaultDeny, denial) => {
    const documents = [requiring([SIGNED], ofSigner), defaultDeny(ofDefaultDeny)]
    const { admit } = await start(world, documents)
    for (const create of [(image: string) => podWith([image]), deployment]) {
      expect((await admit(create(signed.tagged))).denial).toEqual(containing(denial))
      expect((await admit(create(unsigned.tagged))).isAdmitted).toBe(false)
    }
  })

  test.each([
    ['its tag', signed.tagged],
    ['its digest', signed.pinned],
  ])(
    'cannot tell by %s while the registry of a signer in another webhook is down',
    async (_, image) => {
      const { admit, lines } = await start(world, [requiring([SIGNED], TIMEOUT), defaultDeny()])
      world.registry.failures.add({ kind: 'status', status: 503, headers: { 'retry-after': '0' } })
      expect((await admit(podWith([image]))).status.code).toBe(503)
      const own = lines.findLast((line) => JSON.stringify(line.policies).includes('default-deny'))
      expect(own).toMatchObject({ cause: 'inconclusive', policies: [{ policy: 'default-deny' }] })
    },
  )

  test("gives the signer's reason, since the API server may show no other denial", async () => {
    const { admit } = await start(world, [requiring([SIGNED], TIMEOUT), defaultDeny(AUDIT)])
    const { warnings } = await admit(podWith([unsigned.tagged]))
    expect(warnings).toEqual([
      expect.stringMatching(/policy shop has not verified image \S+ \(.*attestor release: /),
    ])
  })

  test("a signer of another webhook satisfies no other policy's required", async () => {
    const spec = { matchConditions: [] }
    const lazy = signer('lazy', 'release', {
      ...spec,
      ...forEvery(`i == '' ? ${by('key')} > 0 : true`),
      attestors: [{ ...requiring([]).spec.attestors[0], name: 'key' }],
      matchImageReferences: [{ glob: `${host}/shop/*` }],
    })
    const { admit } = await start(world, [requiring([SIGNED]), lazy, defaultDeny(spec)])
    expect((await admit(podWith([signed.tagged]))).denial).toMatch(
      /^Policy lazy failed: [^;]*; the image is in container c0$/,
    )
  })

  const twoKeys = [`${by('other', 'release')} > 0`]
  testVariants<[string, object[], object?]>([
    ['a signer with two keys', [requiring(twoKeys, TIMEOUT)]],
    ['a signer that an exception skips', [requiring(twoKeys, TIMEOUT), exception(['shop'])]],
    [
      'a signer with an exception for the image, in the same webhook',
      [requiring([has('scan'), ...twoKeys]), exception(['shop'], { images: [`${host}/shop/*`] })],
    ],
    [
      'a signer that an exception skips, if only the seal is trusted',
      [requiring([has('scan'), SIGNED], TIMEOUT), exception(['shop'])],
      { outcomes: SEAL_ONLY },
    ],
  ])('default deny takes the evidence of %s from the seal', async (_, documents, config) => {
    const settings = { config: { ...config } }
    const all = [...documents, defaultDeny()]
    const { object, denial } = await (await start(world, all, settings)).admit(
      podWith([signed.tagged]),
    )
    expect([denial, listImages(object!)]).toEqual([undefined, [signed.pinned]])

    const { post, generated } = await start(world, all, settings)
    const { clientConfig } = generated.validating.webhooks.find((each) =>
      each.clientConfig.url?.includes('/default-deny'),
    )!
    const request = {
      uid: 'a',
      kind: { group: '', version: 'v1', kind: 'Pod' },
      resource: { group: '', version: 'v1', resource: 'pods' },
      namespace: 'shop',
      name: Object(object!.metadata).name,
      operation: 'CREATE',
      userInfo: {},
      object: object!,
    }
    world.reset()
    const review = { apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', request }
    const { response } = JSON.parse(await (await post(clientConfig.url!, review)).text())
    expect([response.allowed, world.registry.requests]).toEqual([true, []])
  })
})

test('a restart pins the old tags of a workload with a signed image that is exempt from its signer', async () => {
  const documents = [
    requiring([SIGNED]),
    exception(['shop'], {
      images: [`${signedAndScanned.reference}:*`, `${signedAndScanned.reference}@*`],
    }),
    defaultDeny(),
  ]
  const cluster = { pin: 'workloads', replacements: {} }
  const { admit } = await start(world, documents, { cluster })
  const oldObject = JSON.parse(JSON.stringify(deployment(signed.tagged)))
  oldObject.spec.template.spec.containers.push({ name: 'sidecar', image: signedAndScanned.tagged })
  const restarted = structuredClone(oldObject)
  restarted.spec.template.metadata.annotations = { 'kubectl.kubernetes.io/restartedAt': 'now' }
  const { object, warnings } = await admit(restarted, { operation: 'UPDATE', oldObject })
  const images = Object(object).spec.template.spec.containers.map(({ image }: JsonObject) => image)
  expect([images, warnings]).toEqual([[signed.pinned, signedAndScanned.tagged], []])
})
