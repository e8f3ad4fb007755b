import { AdmissionError, unreachable } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import { MAX_NOTARY_ENVELOPE_BYTES } from '../../limits/signature.ts'
import type { Descriptor, Manifest, RegistrySession } from '../../registry/types.ts'
import type { FoundSignatures, ImageSubject } from '../content.ts'
import { examineLayout, type Layout, type SignatureVerdict } from '../layouts/examine.ts'
import type { OpenLabels } from '../layouts/label-cache.ts'
import {
  assertSubject,
  listedType,
  listReferrers,
  statedType,
  unlisted,
} from '../layouts/referrer.ts'
import type { RevocationLoader } from '../revocation/load.ts'
import { hasRevocationInfo, NOTHING_TO_ASK } from '../revocation/status.ts'
import type { RevocationSource } from '../revocation/types.ts'
import type { NotaryAttestor, Verification } from '../types.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { readDescriptor } from '../untrusted.ts'
import { conclude } from '../verdict.ts'
import { certificatesFromPem } from '../x509/pem.ts'
import { hasSigningProfiles } from './attestor.ts'
import { isOfAwsSigner } from './aws-signer.ts'
import { couldBeTrusted, readEnvelopeClaim, readThumbprints } from './claim.ts'
import { parseIdentities } from './parse-identities.ts'
import type { NotaryPolicy, RevocationPolicy } from './types.ts'
import { type NotarySignature, verifyNotary } from './verify.ts'

/** Notary Project signatures tried for one image, Kyverno's own `MaxSignatureAttempts`. */
const MAX_NOTARY_ATTEMPTS = 10

/** ECR signs after a push, and for each signing profile in its own time. */
const NOT_YET_SIGNED =
  'not signed by a trusted signing profile (ECR managed signing may still be in progress: if the image was just pushed, try again)'

/** The artifact type of a Notary Project signature manifest. */
export const NOTARY_TYPE = 'application/vnd.cncf.notary.signature'

/** One image of one request. */
export interface NotaryImage {
  /** The descriptor that a signature's `targetArtifact` must match. */
  artifact: Descriptor
  subject: ImageSubject
  registry: RegistrySession
  labels?: OpenLabels | undefined
  /** Epoch milliseconds. */
  now: number
  /** Without it, a signature whose revocation has to be looked up is inconclusive. */
  revocation?: RevocationLoader | undefined
}

/**
 * Finds Notary Project signatures among an image's referrers and checks them as Kyverno does: at
 * level `strict`. Unlike in Kyverno, the attestor can name trusted identities, and decides whether
 * revocation is checked.
 */
export function notaryLayout(
  attestor: NotaryAttestor,
  { artifact, subject, registry, labels, now, revocation }: NotaryImage,
): Layout<NotarySignature> {
  return {
    source: 'notary',
    where: `referrers of ${subject.digest}`,
    maxAttempts: MAX_NOTARY_ATTEMPTS,
    find: () => findNotarySignatures(artifact, subject, registry, labels),
    check: async (signature) => {
      const asked = revocationOf(attestor, registry, revocation)
      const verdict = await check(signature, policyOf(attestor, asked), now)
      if (attestor.isAbsenceTrusted) refuseRevoked(verdict)
      return verdict
    },
    fitsAttestor: (claim) =>
      couldBeTrusted(claim, policyOf(attestor, { mode: 'skip' }), artifact.digest),
  }
}

/** Verifies the signatures of an image. */
export async function verifyNotaryImage(
  attestor: NotaryAttestor,
  image: NotaryImage,
  thorough: boolean,
): Promise<Verification> {
  const layout = notaryLayout(attestor, image)
  let isSignerFound = false
  const check = async (signature: NotarySignature) => {
    const verdict = await layout.check(signature)
    isSignerFound ||=
      verdict.steps?.some((step) => step.check === 'authenticity' && step.passed) ?? false
    return verdict
  }
  const result = await examineLayout({ ...layout, check }, thorough)
  const found = conclude(image.subject, [result], 'no Notary Project signature among its referrers')
  if (found.status !== 'rejected' || isSignerFound || !hasSigningProfiles(attestor)) return found
  // The hint comes first, because long warnings are cut.
  return {
    ...found,
    reason: `${NOT_YET_SIGNED}: ${found.reason}`,
    summary: `${NOT_YET_SIGNED}: ${found.summary}`,
  }
}

/** It throws to let the search go on, since another signature may be valid. */
function refuseRevoked(verdict: SignatureVerdict): void {
  if (verdict.kind !== 'rejected' || verdict.steps?.at(-1)?.check !== 'revocation') return
  throw new AdmissionError(
    'SIGNATURE_REVOKED',
    `${verdict.detail}, and a revoked signature counts neither as valid nor as absent; if it no longer applies, delete it from the registry`,
  )
}

function revocationOf(
  attestor: NotaryAttestor,
  { context }: RegistrySession,
  load: RevocationLoader | undefined,
): RevocationPolicy {
  const { revocation: mode = 'skip' } = attestor
  if (mode === 'skip') return { mode }
  if (hasSigningProfiles(attestor)) {
    const awsSigner = load?.awsSigner ?? refuseLookup()
    return {
      mode: 'aws-signer',
      listRevoked: (query) => context.limit(() => awsSigner(query, context.signal)),
    }
  }
  // The code for OCSP and CRLs is loaded only for a chain that names a responder.
  const status: RevocationSource['status'] = async (chain, signedAt) => {
    if (!chain.slice(0, -1).some(hasRevocationInfo)) return NOTHING_TO_ASK
    const source = await (load ?? refuseLookup())(context)
    return source.status(chain, signedAt)
  }
  return { mode, source: { status } }
}

function refuseLookup(): never {
  throw new AdmissionError('CONFIG_INVALID', 'revocation checking is not available here')
}

function policyOf(attestor: NotaryAttestor, revocation: RevocationPolicy): NotaryPolicy {
  const { certs, tsaCerts, trustedIdentities = ['*'] } = attestor
  const roots = certificatesFromPem(certs)
  return {
    level: 'strict',
    trustStores: {
      // A signing authority is believed about the time and the profile, which a CA's customer is not.
      ...(hasSigningProfiles(attestor)
        ? { ca: [], signingAuthority: roots.filter(isOfAwsSigner) }
        : { ca: roots, signingAuthority: [] }),
      ...(tsaCerts === undefined ? {} : { tsa: certificatesFromPem(tsaCerts) }),
    },
    trustedIdentities: parseIdentities(trustedIdentities),
    revocation,
  }
}

async function check(
  signature: NotarySignature,
  policy: NotaryPolicy,
  now: number,
): Promise<SignatureVerdict> {
  const found = await verifyNotary(signature, policy, now)
  const outcomes = 'outcomes' in found ? found.outcomes : []
  const steps = outcomes.map(({ check, passed, detail }) => ({ check, passed, detail }))
  switch (found.status) {
    case 'verified': {
      const { signer, issuer } = found
      return {
        kind: 'verified',
        signer,
        identity: { signer, issuer },
        detail: detailOf(outcomes),
        steps,
      }
    }
    case 'rejected':
      return { kind: 'rejected', detail: found.reason, steps }
    case 'inconclusive':
      return toVerdict(found.error, signature)
    case 'skipped':
      return { kind: 'rejected', detail: 'nothing was verified' }
    default:
      return unreachable(found)
  }
}

/** The verdict on a signature whose verification has ended in an error. It throws to let the search go on. */
function toVerdict(error: AdmissionError, signature: NotarySignature): SignatureVerdict {
  // The envelope and its keys are published content, so a fault in them is no outage.
  if (error instanceof UnsupportedForm || error.code === 'KEY_INVALID') {
    const { envelope, thumbprints = [] } = signature
    throw new UnsupportedForm(error.message, async () => [
      { ...readEnvelopeClaim(envelope), thumbprints },
    ])
  }
  if (error.code === 'SIGNATURE_MALFORMED') return { kind: 'rejected', detail: error.message }
  // Another signer's revocation status may be known.
  if (error.code === 'REVOCATION_UNKNOWN') throw error
  return { kind: 'inconclusive', error }
}

function detailOf(outcomes: readonly { detail: string }[]): string {
  return outcomes.map(({ detail }) => detail).join('; ')
}

/** The Notary Project signatures among the referrers of an image. Throws what the registry throws. */
export async function findNotarySignatures(
  artifact: Descriptor,
  subject: ImageSubject,
  registry: RegistrySession,
  labels?: OpenLabels,
): Promise<FoundSignatures<NotarySignature>> {
  const listing = await listReferrers(registry, subject.repository, subject.digest, labels)
  const signatures = listing.descriptors.filter(isMaybeSignature).map((descriptor) => ({
    location: descriptor.digest,
    read: async () =>
      readReferrer(await listing.read(descriptor.digest), artifact, subject, registry),
  }))
  return { signatures, ...unlisted(listing) }
}

/** A descriptor's `artifactType` is a hint that registries fill in wrongly; the manifest decides. */
function isMaybeSignature(descriptor: Descriptor): boolean {
  return (listedType(descriptor) ?? NOTARY_TYPE) === NOTARY_TYPE
}

async function readReferrer(
  { json }: Manifest,
  artifact: Descriptor,
  subject: ImageSubject,
  registry: RegistrySession,
): Promise<NotarySignature | undefined> {
  const stated = statedType(json)
  if (stated !== NOTARY_TYPE) return undefined
  assertSubject(json, subject.digest)
  const thumbprints = readThumbprints(json)
  const unsupported = (reason: string) =>
    new UnsupportedForm(reason, async () => [{ certificates: [], thumbprints }])
  const layers = fieldAt(json, 'layers')
  if (!Array.isArray(layers) || layers.length !== 1) {
    throw unsupported('signature manifest does not have exactly one layer')
  }
  const layer = readDescriptor(layers[0])
  if (layer.size > MAX_NOTARY_ENVELOPE_BYTES) {
    throw unsupported(
      `envelope of ${layer.size} bytes exceeds the limit of ${MAX_NOTARY_ENVELOPE_BYTES}`,
    )
  }
  const envelope = await registry.blob(subject.repository, layer, MAX_NOTARY_ENVELOPE_BYTES)
  return { mediaType: layer.mediaType, envelope, artifact, thumbprints }
}
