import { afterAll, beforeAll, expect } from 'vitest'
import {
  certified,
  keylessSigner,
  localSigner,
  type Signer,
} from '#cli/emulators/publish/evidence.ts'
import type { SignedImage } from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { pushSignatureTag } from '#cli/emulators/publish/sign.ts'
import {
  createCertificateAttestor,
  createKeylessAttestor,
} from '#shared/signature/sigstore/attestor.ts'
import type { Attestor } from '#shared/signature/types.ts'
import { altNames, names } from '#test/fakes/constraints.ts'
import {
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  pemOf,
} from '#test/fakes/pki.ts'
import { ISSUER, SigstoreWorld, SUBJECT } from '#test/fakes/sigstore.ts'
import { attestorOf, keyPair, NOW, openStage, type Stage } from '../setup.ts'
import type { Stored } from './cosign-forms.ts'

export let stage: Stage

/** Registers the hooks that set `stage`. Each test file calls it once. */
export function useRegistry(): void {
  beforeAll(async () => {
    stage = await openStage()
  })
  afterAll(() => stage.close())
}

export async function store(image: SignedImage, stored: Stored): Promise<void> {
  if ('referrer' in stored) await pushReferrer(stage.target, image.descriptor, stored.referrer)
  else await pushSignatureTag(stage.target, image.descriptor.digest, [stored.layer])
}

export const notSupported = (says: string) => ({
  status: 'inconclusive',
  error: { code: 'SIGNATURE_UNSUPPORTED', message: expect.stringContaining(says) },
})

const world = new SigstoreWorld()
export const validity = [new Date(NOW - 86_400_000), new Date(NOW + 86_400_000)] as const
export const root = mintRoot({ validity })
export const otherRoot = mintRoot({ validity, keyName: 'other', subject: NOTARY_NAME('other') })
/** cosign, which these signatures are compared with, accepts no certificate without an alternative name. */
const extra = [altNames(names.email('builder@example.com'))]
export const leaf = mint({ validity, issuer: root, extra })
export const otherLeaf = mint({ validity, issuer: otherRoot, keyName: 'other leaf' })
export const intermediate = mintIntermediate(root, { validity })

export const signerOf = (...chain: Minted[]) =>
  certified(
    localSigner(chain[0]!.keys.privateKey),
    chain.map(({ der }) => der),
  )

export interface Kind {
  kind: string
  attestor: Attestor
  own: Signer
  other: Signer
}

export const BY_KEY: Kind = {
  kind: 'a key',
  attestor: await attestorOf(keyPair('P-256').publicKey),
  own: localSigner(keyPair('P-256').privateKey),
  other: localSigner(keyPair('P-256', 'theirs').privateKey),
}

export const BY_IDENTITY: Kind = {
  kind: 'an identity',
  attestor: await createKeylessAttestor({
    name: 'ci',
    identities: [{ issuer: ISSUER, subject: SUBJECT }],
    trust: { root: JSON.stringify(world.trustedRoot()) },
  }),
  own: keylessSigner(world),
  other: keylessSigner(world, { leaf: { names: { uri: ['https://other.test'] } } }),
}

export const BY_CA: Kind = {
  kind: 'a CA',
  attestor: await createCertificateAttestor({ name: 'company', chain: pemOf(root) }),
  own: signerOf(leaf),
  other: signerOf(otherLeaf),
}

export const BY_CERTIFICATE: Kind = {
  ...BY_CA,
  kind: 'one certificate',
  attestor: await createCertificateAttestor({ name: 'builder', certificate: pemOf(leaf) }),
  other: signerOf(mint({ validity, issuer: root, keyName: 'colleague' })),
}
