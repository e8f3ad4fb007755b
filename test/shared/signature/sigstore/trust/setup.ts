import type { newPair } from '#cli/emulators/sigstore/keys.ts'
import { type Bytes, utf8 } from '#shared/bytes.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { createTrust } from '#shared/signature/sigstore/trust.ts'
import type { BundleVerdict, Thresholds } from '#shared/signature/sigstore/types.ts'
import { verifyBundle } from '#shared/signature/sigstore/verify.ts'
import type { SigstoreTrust } from '#shared/signature/types.ts'
import { type Minted, pemOf } from '#test/fakes/pki.ts'
import { ARTIFACT, type BundleOptions, type Json, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { AT, IDENTITY } from '../setup.ts'

export const world = new SigstoreWorld()
export const ROOT = JSON.stringify(world.trustedRoot())

export const pem = (...ders: Uint8Array[]) =>
  ders.map((each) => pemOf({ der: each as Bytes })).join('')
export const keyPem = (pair: ReturnType<typeof newPair>) =>
  pair.publicKey.export({ type: 'spki', format: 'pem' }) as string
export const TSA = pem(world.tsaCertificate(), world.tsaRoot)
export const changedRoot = (change: object) => JSON.stringify({ ...world.trustedRoot(), ...change })

export interface Setup {
  trust: SigstoreTrust
  thresholds?: Partial<Thresholds>
  bundle?: BundleOptions
  change?: (bundle: Json) => void
  now?: number
}

export async function judge({
  trust,
  thresholds,
  bundle,
  change,
  now = AT,
}: Setup): Promise<BundleVerdict> {
  const document = world.bundle(bundle)
  change?.(document)
  return verifyBundle(utf8(JSON.stringify(document)), {
    artifact: { bytes: ARTIFACT as Bytes },
    trust: await createTrust(trust, thresholds),
    signer: { identity: await createIdentityMatcher([IDENTITY]) },
    now,
  })
}

export const OURS: SigstoreTrust = {
  roots: pem(world.caCertificate),
  rekorPubKey: keyPem(world.rekor),
  ctLogPubKey: keyPem(world.ctLog),
  tsaCertChain: TSA,
}

export function pems(chain: readonly Minted[]): string {
  return chain.map(pemOf).join('')
}
