import { AdmissionError } from '../../errors.ts'
import { type CosignOptions, withHash } from '../attestor.ts'
import type { SignedContent } from '../content.ts'
import type {
  Attestor,
  CheckStep,
  CosignAttestor,
  CosignCertificateAttestor,
  CosignKeylessAttestor,
  Identity,
  SigstoreTrust,
} from '../types.ts'
import { certificatesFromPem } from '../x509/pem.ts'
import { describeLapse } from './certificate.ts'
import { createIdentityMatcher, type IdentityMatcher } from './identity.ts'
import { createCertificateSigner, createTrust } from './trust.ts'
import type { BundleVerdict, SigstoreSigner, Trust } from './types.ts'
import { verifyBundle, verifyLayer } from './verify.ts'

/** An attestor's expected signer and trust, parsed and ready for verification. */
export interface SignerAndTrust {
  trust: readonly Trust[]
  /** Undefined for a key, which may be in a key service. */
  signer?: SigstoreSigner
}

/**
 * The attestor a policy's keyless fields describe, with its hash. Everything is checked here, when
 * the policy loads: throws `CONFIG_INVALID` for the trust and `POLICY_INVALID` for the identities.
 * `loaded` is the trust, if the caller has parsed it already.
 */
export async function createKeylessAttestor(
  fields: Omit<CosignOptions, 'trust'> & {
    identities: readonly Identity[]
    trust: SigstoreTrust
  },
  loaded?: readonly Trust[],
): Promise<CosignKeylessAttestor> {
  const attestor = await withHash({ ...fields, kind: 'cosign-keyless' as const })
  await loadSignerAndTrust(attestor, loaded)
  return attestor
}

/**
 * The attestor a policy's certificates describe, with its hash: PEM. Everything is checked here,
 * when the policy loads: throws `CONFIG_INVALID` for the certificates and the trust.
 */
export async function createCertificateAttestor(
  fields: CosignOptions & { certificate?: string; chain?: string },
): Promise<CosignCertificateAttestor> {
  const attestor = await withHash({ ...fields, kind: 'cosign-certificate' as const })
  await loadSignerAndTrust(attestor)
  return attestor
}

/**
 * Parses an attestor's signer and, unless `loaded` is given, its trust. This takes milliseconds, so
 * cache the result. Throws `CONFIG_INVALID` or `POLICY_INVALID`.
 */
export async function loadSignerAndTrust(
  attestor: CosignAttestor,
  loaded?: readonly Trust[],
): Promise<SignerAndTrust> {
  const signer = await signerOf(attestor)
  // Without `trust`, neither a log entry nor an SCT is required.
  const withoutLogs = { ignoreTlog: true, ignoreSct: true }
  const trust = loaded ?? (await createTrust(attestor.trust ?? withoutLogs))
  return { trust, ...(signer === undefined ? {} : { signer }) }
}

/** A warning if the attestor pins a certificate that is not valid at this instant. */
export function expiryNote(attestor: Attestor, now: number): string | undefined {
  if (attestor.kind !== 'cosign-certificate' || !attestor.certificate) return undefined
  const [leaf] = certificatesFromPem(attestor.certificate)
  const lapse = leaf && describeLapse(leaf, now)
  if (lapse === undefined) return undefined
  return attestor.chain
    ? `the certificate ${lapse}: only signatures with a trusted time within its validity are accepted`
    : `the certificate ${lapse}, but its key is still accepted: without a chain, its validity is not checked`
}

async function signerOf(attestor: CosignAttestor): Promise<SigstoreSigner | undefined> {
  switch (attestor.kind) {
    case 'cosign-key':
      return undefined
    case 'cosign-keyless': {
      const matches = await createIdentityMatcher(attestor.identities)
      if (!attestor.trust.roots) return { identity: matches }
      // A company's CA writes no OIDC issuer. As in cosign, that is the empty text.
      const identity: IdentityMatcher = (found) => matches({ ...found, issuer: found.issuer ?? '' })
      return { identity, hasOwnRoots: true }
    }
    case 'cosign-certificate':
      return { certificate: await createCertificateSigner(attestor) }
  }
}

/**
 * Verifies signed content with the evidence of its Sigstore bundle or layer; `Expectation`
 * describes the parameters. Works offline and never throws: errors are `inconclusive`.
 */
export async function checkSigstore(
  content: SignedContent,
  signer: SigstoreSigner,
  trust: readonly Trust[],
  now: number,
  note?: (step: CheckStep) => void,
): Promise<BundleVerdict> {
  const { bundle, layer } = content
  const expected = { trust, signer, now, note }
  if (bundle !== undefined) {
    return verifyBundle(bundle, { artifact: bundle.artifact, ...expected })
  }
  if (layer !== undefined) return verifyLayer(content, layer, expected)
  const error = new AdmissionError('INTERNAL', 'a signature without verification material')
  return { status: 'inconclusive', error }
}
