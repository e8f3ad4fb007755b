import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { createAttestationLayer } from '#cli/emulators/publish/formats.ts'
import { attest, pushAttestationTag } from '#cli/emulators/publish/sign.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import { keyPair, openStage, pemOf, type Stage } from '../setup.ts'

const PROVENANCE = 'https://slsa.dev/provenance/v1'
const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'
const ATTESTED = { predicateType: PROVENANCE, predicate: {}, layout: 'tag' } as const

const { privateKey, publicKey } = keyPair('P-256')
const ours = localSigner(privateKey)
const theirs = localSigner(keyPair('P-256', 'theirs').privateKey)
const listing = (predicateTypes: string[], more: object = {}) =>
  createCosignKeyAttestor({ name: 'a', data: pemOf(publicKey), predicateTypes, ...more })

let stage: Stage
beforeAll(async () => {
  stage = await openStage()
})
afterAll(() => stage.close())

describe('as a signature, an attestation under the .att tag', () => {
  test.each([
    { name: 'counts if its type is listed', status: 'verified' },
    { name: 'counts in a thorough search', thorough: true, status: 'verified' },
    { name: 'counts although the .sig tag cannot be read', broken: /\.sig$/, status: 'verified' },
    { name: 'does not count if another type is listed', types: [SCAN], status: 'rejected' },
    { name: 'does not count if another key made it', signer: theirs, status: 'rejected' },
    { name: 'is not ruled out if it cannot be read', broken: /\.att$/, status: 'inconclusive' },
  ])('$name', async ({ types = [PROVENANCE], signer = ours, thorough = false, broken, status }) => {
    const image = await stage.image()
    await attest(stage.target, image, signer, ATTESTED)
    if (broken)
      onTestFinished(stage.registry.failures.add({ kind: 'status', status: 400 }, { on: broken }))
    expect((await stage.verify(image, await listing(types), { thorough })).status).toBe(status)
  })

  test('does not count if it is about another image', async () => {
    const [image, other] = [await stage.image(), await stage.image()]
    const layer = await createAttestationLayer(other, ours, ATTESTED)
    await pushAttestationTag(stage.target, image.descriptor.digest, [layer])
    expect((await stage.verify(image, await listing([PROVENANCE]))).status).toBe('rejected')
  })

  test("counts in the attestor's own repository, after its prefix", async () => {
    const image = await stage.image()
    const layer = await createAttestationLayer(image, ours, ATTESTED)
    const elsewhere = { ...stage.target, repository: 'signatures' }
    await pushAttestationTag(elsewhere, image.descriptor.digest, [layer], 'app-')
    const source = { repository: `${stage.registry.host}/signatures`, tagPrefix: 'app-' }
    const attestor = await listing([PROVENANCE], { source })
    expect((await stage.verify(image, attestor)).status).toBe('verified')
  })

  test('is not asked for if no type is listed', async () => {
    const image = await stage.image()
    await attest(stage.target, image, ours, ATTESTED)
    stage.registry.requests.length = 0
    expect((await stage.verify(image, await listing([]))).status).toBe('rejected')
    expect(stage.registry.requests.filter(({ url }) => url.endsWith('.att'))).toEqual([])
  })
})
