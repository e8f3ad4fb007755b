import { afterAll, beforeAll, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { certified, localSigner } from '#cli/emulators/publish/evidence.ts'
import { dsseBundle, toBundleReferrer } from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { toBase64 } from '#shared/bytes.ts'
import { createCertificateAttestor } from '#shared/signature/sigstore/attestor.ts'
import {
  extension,
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  VALID,
} from '#test/fakes/pki.ts'
import { openStage, type Stage } from '../../setup.ts'
import { pems } from './setup.ts'

// With --certificate-chain, cosign 3.1.3 and later write a bundle of version 0.3 whose
// x509CertificateChain has the leaf first, and then each certificate that is not self-signed.

let stage: Stage
beforeAll(async () => {
  stage = await openStage()
})
afterAll(() => stage.close())

const root = mintRoot()
const issuing = mintIntermediate(root)
const leaf = mint({ issuer: issuing })

const otherRoot = mintRoot({ keyName: 'other', subject: NOTARY_NAME('other') })
const otherIssuing = mintIntermediate(otherRoot, { keyName: 'other issuing' })
const otherLeaf = mint({ issuer: otherIssuing })

const newRootKey = mintRoot({
  issuer: root,
  keyName: 'next',
  extra: [
    extension('2.5.29.14', der.octets(Uint8Array.of(2))),
    extension('2.5.29.35', der.sequence(der.contextPrimitive(0, Uint8Array.of(1)))),
  ],
})
const selfSigned = mint({ keyName: 'self-signed' })

test.each<{
  name: string
  policy: { certificate?: string; chain?: string }
  bundled: Minted[]
  status: string
}>([
  {
    name: 'verifies under a policy that has only the root',
    policy: { chain: pems([root]) },
    bundled: [leaf, issuing],
    status: 'verified',
  },
  {
    name: 'verifies under a policy that has the whole chain',
    policy: { chain: pems([issuing, root]) },
    bundled: [leaf, issuing],
    status: 'verified',
  },
  {
    name: 'verifies under a policy that pins the leaf',
    policy: { certificate: pems([leaf]), chain: pems([issuing, root]) },
    bundled: [leaf, issuing],
    status: 'verified',
  },
  {
    name: 'verifies if it has only the leaf, which the root has issued',
    policy: { chain: pems([root]) },
    bundled: [mint({ issuer: root })],
    status: 'verified',
  },
  {
    name: 'verifies if it has only a self-signed certificate that the policy pins',
    policy: { certificate: pems([selfSigned]) },
    bundled: [selfSigned],
    status: 'verified',
  },
  {
    name: "verifies through a root's new key that its old key has signed",
    policy: { chain: pems([root]) },
    bundled: [mint({ issuer: newRootKey }), newRootKey],
    status: 'verified',
  },
  {
    name: 'is rejected if an intermediate is missing',
    policy: { chain: pems([root]) },
    bundled: [leaf],
    status: 'rejected',
  },
  {
    name: 'is rejected if it is from another CA whose intermediate has the same name',
    policy: { chain: pems([issuing, root]) },
    bundled: [otherLeaf, otherIssuing],
    status: 'rejected',
  },
  {
    name: 'is rejected if it brings its own root',
    policy: { chain: pems([root]) },
    bundled: [otherLeaf, otherIssuing, otherRoot],
    status: 'rejected',
  },
  {
    name: 'is rejected if it has only a self-signed certificate that the policy does not pin',
    policy: { chain: pems([root]) },
    bundled: [selfSigned],
    status: 'rejected',
  },
])('the chain in a bundle of version 0.3 $name', async ({ policy, bundled, status }) => {
  const image = await stage.image()
  const chain = bundled.map((each) => each.der)
  const signer = certified(localSigner(bundled[0]!.keys.privateKey), chain)
  const certificates = chain.map((each) => ({ rawBytes: toBase64(each) }))
  const bundle = {
    ...(await dsseBundle(image, signer)),
    verificationMaterial: { x509CertificateChain: { certificates } },
  }
  await pushReferrer(stage.target, image.descriptor, toBundleReferrer(bundle, 'dsse'))
  const attestor = await createCertificateAttestor({ name: 'company', ...policy })
  const now = () => VALID[0].getTime()
  expect(await stage.verify(image, attestor, { now })).toMatchObject({ status })
})
