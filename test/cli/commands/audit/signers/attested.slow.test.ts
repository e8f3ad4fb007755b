import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { keylessSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { PROVENANCE, pushSignedReferrer } from '#test/fakes/signed-referrer.ts'
import { certificateOf } from '#test/fakes/signers.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import {
  audit,
  byRun,
  DOWN,
  list,
  podOf,
  push,
  pushHardened,
  sigstore,
  useProject,
  world,
} from './project.ts'

useProject()

const SBOM = 'https://cyclonedx.org/bom'

/** It matches every image, and is no signer's policy, so `--default-deny` leaves no image out for it. */
const SCANNED = policyDocument({
  attestations: [{ name: 'scan', intoto: { type: 'vuln' } }],
  validations: [
    {
      expression:
        'images.containers.all(i, verifyAttestationSignatures(i, attestations.scan, [attestors.release]) > 0)',
    },
  ],
})

type Form = 'dsse' | 'tag' | 'referrer'

async function pushAttested(by: Signer, form: Form, predicateType = PROVENANCE, to?: PushedImage) {
  const image = to ?? (await push([]))
  await (form === 'referrer'
    ? pushSignedReferrer(image.target, image.descriptor, { by: [by], predicateType })
    : attest(image.target, image, by, { predicateType, predicate: {}, layout: form }))
  return image
}

describeVariants<Form>(['dsse', 'tag', 'referrer'])(
  'an image with only an attestation as %s',
  (form) => {
    const kind = form === 'referrer' ? form : 'intoto'

    test.each([PROVENANCE, SBOM])('has its identity named, for the type %s', async (type) => {
      expect(await list([podOf(await pushAttested(byRun(), form, type))])).toMatchObject({
        exitCode: 0,
        identities: [{ name: 'acme_shop_release', subjects: [expect.stringMatching(/v1\.0\.0$/)] }],
        images: [
          { status: 'attested', attestation: { [kind]: type }, identities: ['acme_shop_release'] },
        ],
      })
    })

    test.each([
      ['release', { status: 'attested', attestors: ['signed/release'] }],
      ['other', { status: 'unknown-key', notes: [`it has attestations of type "${PROVENANCE}"`] }],
    ] as const)(
      'by the key %s has the status that its signature would have',
      async (key, listed) => {
        const image = await pushAttested(world.signers[key], form)
        expect((await list([podOf(image)])).images).toMatchObject([listed])
      },
    )

    test.each([
      [PROVENANCE, [{ 'countersign.dev/signer': 'provenance' }]],
      [SBOM, []],
      ['https://slsa.dev/verification_summary/v1', []],
    ])('of the type %s gets policies with the annotations %j', async (type, annotations) => {
      const pods = [podOf(await pushAttested(byRun(), form, type))]
      const { out, err } = await audit(pods, {
        policies: [JSON.stringify(SCANNED)],
        args: ['--print-policies', '--default-deny'],
      })
      const signers = parseAllDocuments(out).slice(0, -1)
      expect(signers.map((each) => each.toJS().metadata.annotations)).toEqual(annotations)
      expect(err.includes('has no policy: it has only an attestation')).toBe(type !== PROVENANCE)
    })

    test('has no name shown from a certificate that does not verify', async () => {
      const forger = keylessSigner(new LocalSigstore(sigstore.signedAt), {
        leaf: certificateOf({}),
      })
      const report = await list([podOf(await pushAttested(forger, form))])
      expect(report).toMatchObject({ identities: [], images: [{ status: 'unverified' }] })
      expect(JSON.stringify(report)).not.toContain('acme/shop')
    })

    test('is not called unsigned if that cannot be read', async () => {
      const image = await pushAttested(byRun(), form)
      world.registry.failures.add(DOWN, { on: /GET .*\/blobs\// })
      expect(await list([podOf(image)])).toMatchObject({
        exitCode: 2,
        images: [{ status: 'unknown' }],
      })
    })
  },
)

test('the builder is named rather than a scanner, and a signer rather than either', async () => {
  const image = await pushAttested(byRun({ repository: 'acme/scanner' }), 'dsse', SBOM)
  await pushAttested(byRun(), 'dsse', 'https://slsa.dev/provenance/v0.2', image)
  const { out } = await audit([podOf(image)], { args: ['--signers'] })
  expect(out).toContain(
    'attested by acme_shop_release with intoto.type https://slsa.dev/provenance/v0.2\n',
  )
  expect(out).toContain(': 1 attested.')
  await signImage(image.target, image, [byRun({ repository: 'acme/signer' })], 'tag')
  expect((await list([podOf(image)])).images).toMatchObject([
    { status: 'keyless', identities: ['acme_signer_release'] },
  ])
})

test('an image with an unsigned referrer is unsigned, and the referrer is named', async () => {
  const image = await push([])
  await pushSignedReferrer(image.target, image.descriptor, { artifactType: 'sbom/spdx' })
  expect((await list([podOf(image)])).images).toMatchObject([
    { status: 'unsigned', notes: ['it has attestations of type "sbom/spdx"'] },
  ])
})

test('of many attestations of a type, only the last few are fetched', async () => {
  const image = await push([])
  for (let count = 0; count < 8; count++) await pushAttested(byRun(), 'dsse', SBOM, image)
  world.registry.requests.length = 0
  const policies = [JSON.stringify(policyDocument({ attestors: [] }))]
  expect((await list([podOf(image)], { policies })).images).toMatchObject([{ status: 'attested' }])
  const blobs = world.registry.requests.filter(({ url }) => url.includes('/blobs/'))
  expect(blobs).toHaveLength(3)
})

test.each([
  ['attested if one identity has signed for every platform', {}, 'attested'],
  ['not attested if each has another', { repository: 'acme/other' }, 'unsigned'],
])('an index is %s', async (_, second, status) => {
  const image = await pushHardened([byRun(), byRun(second)])
  expect((await list([podOf(image)])).images).toMatchObject([{ status }])
})
