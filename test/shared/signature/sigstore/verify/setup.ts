import { type Bytes, toBase64, utf8 } from '#shared/bytes.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import type {
  Artifact,
  BundleVerdict,
  SigstoreSigner,
  Thresholds,
} from '#shared/signature/sigstore/types.ts'
import { verifyBundle } from '#shared/signature/sigstore/verify.ts'
import type { Identity } from '#shared/signature/types.ts'
import {
  ARTIFACT,
  type BundleOptions,
  generatePair,
  ISSUER,
  type Json,
  SIGNED_AT,
  SigstoreWorld,
  SUBJECT,
} from '#test/fakes/sigstore.ts'

export const world = new SigstoreWorld()
export const DAY = 86_400
const YEARS_LATER = (SIGNED_AT + 1000 * DAY) * 1000

export interface Setup {
  bundle?: BundleOptions
  /** Changes the document afterwards. */
  change?: (bundle: Json) => void
  changeRoot?: (root: Json) => void
  thresholds?: Partial<Thresholds>
  identities?: Identity[]
  key?: Bytes
  artifact?: Artifact
  now?: number
}

export async function judge(setup: Setup): Promise<BundleVerdict> {
  const bundle = world.bundle(setup.bundle)
  setup.change?.(bundle)
  const document = world.trustedRoot()
  setup.changeRoot?.(document)
  const trust = await loadTrustedRoots(utf8(JSON.stringify(document)), setup.thresholds)
  const signer: SigstoreSigner =
    setup.key === undefined
      ? {
          identity: await createIdentityMatcher(
            setup.identities ?? [{ issuer: ISSUER, subject: SUBJECT }],
          ),
        }
      : { key: await importVerifyingKey(setup.key), spki: setup.key }
  return verifyBundle(utf8(JSON.stringify(bundle)), {
    artifact: setup.artifact ?? { bytes: ARTIFACT as Bytes },
    trust,
    signer,
    now: setup.now ?? YEARS_LATER,
  })
}

export const spkiOf = (pair: ReturnType<typeof generatePair>) =>
  new Uint8Array(pair.publicKey.export({ type: 'spki', format: 'der' }))

export const P256 = generatePair('P-256')
export const entryOf = (bundle: Json) => bundle.verificationMaterial.tlogEntries[0]
export const DSSE = { content: 'dsse' } as const

export const V1 = 'application/vnd.dev.sigstore.bundle+json;version=0.1'
export const V2 = 'application/vnd.dev.sigstore.bundle+json;version=0.2'
export const asChain = (bundle: Json, ...more: Uint8Array[]) => {
  const { certificate, ...rest } = bundle.verificationMaterial
  const certificates = [certificate, ...more.map((each) => ({ rawBytes: toBase64(each) }))]
  bundle.verificationMaterial = { ...rest, x509CertificateChain: { certificates } }
}
