import { AdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import { startEarly } from '../../lazy.ts'
import type { Descriptor, Manifest, RegistrySession } from '../../registry/types.ts'
import type { FoundSignatures, Subject } from '../content.ts'
import { examineLayout, type LayoutResult, type SignatureVerdict } from '../layouts/examine.ts'
import {
  assertSubject,
  CREATED_ANNOTATION,
  listedType,
  listReferrers,
  statedType,
  unlisted,
} from '../layouts/referrer.ts'
import { notaryLayout } from '../notary/image.ts'
import type { RevocationLoader } from '../revocation/load.ts'
import { UnwantedPredicate } from '../statement.ts'
import type { AttestationVerification, NotaryAttestor } from '../types.ts'
import { malformed, parseInstant, quote, readDescriptor } from '../untrusted.ts'
import { describeOmitted } from '../verdict.ts'
import { findNewest } from './newest.ts'
import { conclude } from './verdict.ts'

/** Referrers of one artifact type whose own signatures are looked at, for one image and attestor. */
const MAX_ATTESTED_REFERRERS = 128

export interface ReferrerSources {
  registry: RegistrySession
  /** Epoch milliseconds. */
  now: number
  /** Needed by attestors that check revocation. */
  revocation: RevocationLoader | undefined
  thorough: boolean
}

/** A referrer of the image: its manifest, which must be signed, and its only layer. */
interface Referrer {
  artifact: Descriptor
  layer: Descriptor
  /** From the manifest, and so covered by its signature. */
  createdAt: number | undefined
}

/**
 * Verifies that a referrer of this artifact type has its own Notary Project signature by the
 * attestor. The newest one that verifies supplies the payload. Kyverno's `extractPayload` falls
 * back to any referrer of the type; here an unverified payload is never read.
 */
export async function examineReferrers(
  subject: Subject,
  artifactType: string,
  attestor: NotaryAttestor,
  { registry, now, revocation, thorough }: ReferrerSources,
): Promise<AttestationVerification> {
  const { repository } = subject
  const examined = await findNewest<Referrer>(
    {
      source: 'notary',
      where: `referrers of ${subject.digest}`,
      maxAttempts: MAX_ATTESTED_REFERRERS,
      find: () => findReferrers(subject, artifactType, registry),
      async check({ artifact }) {
        const about = { repository, digest: artifact.digest }
        const image = { artifact, subject: about, registry, now, revocation }
        return toVerdict(await examineLayout(notaryLayout(attestor, image), thorough), about)
      },
      statedIn: ({ createdAt: at }) =>
        at === undefined ? undefined : { at, field: CREATED_ANNOTATION },
      maxBytes: registry.maxAttestationBytes,
    },
    thorough,
  )
  return conclude(
    [examined],
    { subject, type: `artifact type ${artifactType}` },
    async ({ layer }) => ({
      bytes: await registry.attestation(repository, layer),
      blob: { digest: layer.digest, size: layer.size },
    }),
  )
}

async function findReferrers(
  subject: Subject,
  artifactType: string,
  registry: RegistrySession,
): Promise<FoundSignatures<Referrer>> {
  const listing = await listReferrers(registry, subject.repository, subject.digest)
  const isOther = (each: Descriptor) => (listedType(each) ?? artifactType) !== artifactType
  const wanted = listing.descriptors.filter((each) => !isOther(each))
  const [only, second] = wanted
  // Among several, the manifests decide whose signatures are needed.
  if (only && !second && listedType(only))
    void startEarly(registry.referrers(subject.repository, only.digest))
  const signatures = wanted.map(({ digest, size, annotations }) => {
    const read = async () => readReferrer(await listing.read(digest), subject, artifactType)
    const created = async () =>
      parseInstant(annotations?.[CREATED_ANNOTATION]) ?? (await read()).createdAt
    return { location: digest, read, created, screen: async () => size }
  })
  const others = listing.descriptors.filter(isOther).map((each) => quote(each.artifactType))
  // Among undated ones the search prefers the last, and Kyverno the first that is listed.
  return { signatures: signatures.toReversed(), ...unlisted(listing), others }
}

function readReferrer(
  { json, descriptor }: Manifest,
  subject: Subject,
  artifactType: string,
): Referrer {
  const stated = statedType(json)
  if (stated !== artifactType)
    throw new UnwantedPredicate(quote(stated), 'of another artifact type')
  assertSubject(json, subject.digest)
  const layers = fieldAt(json, 'layers')
  if (!Array.isArray(layers) || layers.length !== 1) {
    throw malformed('invalid referrer descriptor, must have only one layer')
  }
  const createdAt = parseInstant(fieldAt(json, 'annotations', CREATED_ANNOTATION))
  return { artifact: descriptor, layer: readDescriptor(layers[0]), createdAt }
}

/** The verdict on one referrer from its signatures. Throws when they could not be read. */
function toVerdict(
  { signer, candidates, error, omitted }: LayoutResult,
  about: Subject,
): SignatureVerdict {
  const decisive = candidates.find(({ verified }) => verified) ?? candidates[0]
  const { checks, detail: said = '', issuer } = decisive ?? {}
  const steps = checks && { steps: checks.filter(({ check }) => check !== 'content') }
  if (signer !== undefined)
    return {
      kind: 'verified',
      signer,
      detail: said,
      identity: { signer, ...(issuer && { issuer }) },
      ...steps,
    }
  // Thrown instead of returned, so that the other referrers are still examined.
  if (error !== undefined) throw error
  if (omitted.length > 0)
    throw new AdmissionError('REGISTRY_TOO_LARGE', describeOmitted(omitted, about))
  const details = candidates.slice(0, 3).map(({ detail }) => detail)
  return {
    kind: 'rejected',
    detail: details.join('; ') || 'it has no Notary Project signature',
    ...(steps?.steps.length ? steps : {}),
  }
}
