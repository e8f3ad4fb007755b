import { afterAll, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { certified, localSigner } from '#cli/emulators/publish/evidence.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { createKeylessAttestor } from '#shared/signature/sigstore/attestor.ts'
import type { Identity } from '#shared/signature/types.ts'
import { type CertificateOptions, extension, mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { NOW, openStage } from './setup.ts'

const stage = await openStage()
const validity = [new Date(NOW - 60_000), new Date(NOW + 60_000)] as const
const root = mintRoot({ validity, keyName: 'ours' })
const foreign = mintRoot({ validity, keyName: 'foreign' })
const RELEASE = 'release@shop.example'
const NAMED = { issuerRegExp: '.*', subject: RELEASE }

afterAll(() => stage.close())

test.each<[string, Identity, string, CertificateOptions, string]>([
  ['the named signer', NAMED, RELEASE, {}, 'verified'],
  [
    'the named signer, without an extended key usage',
    NAMED,
    RELEASE,
    { purposes: null },
    'verified',
  ],
  ['a pattern for no issuer', { ...NAMED, issuerRegExp: '^$' }, RELEASE, {}, 'verified'],
  ['another holder of a certificate', NAMED, 'other@shop.example', {}, 'rejected'],
  ['the same name under another CA', NAMED, RELEASE, { issuer: foreign }, 'rejected'],
  [
    'a named issuer',
    { issuer: 'https://id.shop.example', subject: RELEASE },
    RELEASE,
    {},
    'rejected',
  ],
  ['a pattern that wants an issuer', { ...NAMED, issuerRegExp: '.+' }, RELEASE, {}, 'rejected'],
  ['a certificate that cannot be checked', NAMED, RELEASE, { ca: {} }, 'inconclusive'],
])("under a company's CA, %s gives its verdict", async (_, identity, email, options, status) => {
  const names = extension('2.5.29.17', der.sequence(der.element(0x81, Buffer.from(email))))
  const leaf = mint({ issuer: root, validity, keyName: 'signer', extra: [names], ...options })
  const image = await stage.image()
  await signImage(
    stage.target,
    image,
    [certified(localSigner(leaf.keys.privateKey), [leaf.der])],
    'tag',
  )
  const trust = { roots: pemOf(root!), ignoreTlog: true, ignoreSct: true }
  const attestor = await createKeylessAttestor({ name: 'release', identities: [identity], trust })
  expect(await stage.verify(image, attestor)).toMatchObject({ status })
})
