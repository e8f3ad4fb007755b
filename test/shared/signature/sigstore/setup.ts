import { expect } from 'vitest'
import { type Bytes, utf8 } from '#shared/bytes.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import type { BundleVerdict, SigstoreSigner, Thresholds } from '#shared/signature/sigstore/types.ts'
import { verifyBundle } from '#shared/signature/sigstore/verify.ts'
import type { Identity } from '#shared/signature/types.ts'
import { ARTIFACT, ISSUER, type Json, SIGNED_AT, SUBJECT } from '#test/fakes/sigstore.ts'

/** Milliseconds: when everything is signed. */
export const AT = SIGNED_AT * 1000

/** The identity that everybody signs as. */
export const IDENTITY: Identity = { issuer: ISSUER, subject: SUBJECT }

/** Verifies a Sigstore bundle over the default artifact against a trusted root, both as JSON. */
export async function judgeBundle(
  bundle: Json,
  root: Json,
  options: {
    thresholds?: Partial<Thresholds>
    identities?: readonly Identity[]
    signer?: SigstoreSigner
    now?: number
  } = {},
): Promise<BundleVerdict> {
  const trust = await loadTrustedRoots(utf8(JSON.stringify(root)), options.thresholds)
  const identity = await createIdentityMatcher(options.identities ?? [IDENTITY])
  return verifyBundle(utf8(JSON.stringify(bundle)), {
    artifact: { bytes: ARTIFACT as Bytes },
    trust,
    signer: options.signer ?? { identity },
    now: options.now ?? AT,
  })
}

/** A rejection with this reason. */
export const refused = (reason: string): BundleVerdict => ({ status: 'rejected', reason })

export const UNWITNESSED =
  'the signature has no trusted signing time: it has no timestamp, and no time signed by a trusted log'

/** The verdict on a signature or certificate from a log that no trusted root lists. */
export const inUnknownLog = (signed: 'signature' | 'certificate') => ({
  status: 'inconclusive',
  error: {
    code: 'SIGNATURE_LOG_UNKNOWN',
    message: expect.stringMatching(`^the ${signed} is in an unknown .*log, with ID [0-9a-f]{16}; `),
  },
})

/** The verdict on a signature that could be the signer's, in a form that is not supported. */
export const notSupported = (reason: string) => ({
  status: 'inconclusive',
  error: { code: 'SIGNATURE_UNSUPPORTED', message: expect.stringContaining(reason) },
})
