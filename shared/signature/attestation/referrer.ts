import { AdmissionError } from '../../errors.ts'
import { MAX_BLOB_BYTES } from '../../limits/registry.ts'
import { MAX_ATTESTED_REFERRERS } from '../../limits/signature.ts'
import type { Descriptor, RegistrySession } from '../../registry/types.ts'
import type { FoundSignatures, Subject } from '../content.ts'
import { examineLayout, type Layout, type SignatureVerdict } from '../layouts/examine.ts'
import { assertSubject, EMPTY_TYPE, statedType } from '../layouts/referrer.ts'
import { notaryLayout } from '../notary/image.ts'
import type { RevocationLoader } from '../revocation/load.ts'
import type { AttestationVerification, NotaryAttestor, VerifiedPayload } from '../types.ts'
import { dig, malformed, quote, readDescriptor } from '../untrusted.ts'
import { conclude } from './verdict.ts'

export interface ReferrerSources {
  registry: RegistrySession
  /** Epoch milliseconds. */
  now: number
  /** Needed by attestors that check revocation. */
  revocation: RevocationLoader | undefined
}

/** A referrer of the image: its manifest, which must be signed, and its only layer. */
interface Referrer {
  rank: number
  artifact: Descriptor
  layer: Descriptor
}

/**
 * Verifies that a referrer of this artifact type has its own Notary Project signature by the
 * attestor. The first listed one that verifies supplies the payload. Kyverno's `extractPayload`
 * falls back to any referrer of the type; here an unverified payload is never read.
 */
export async function examineReferrers(
  subject: Subject,
  artifactType: string,
  attestor: NotaryAttestor,
  { registry, now, revocation }: ReferrerSources,
): Promise<AttestationVerification> {
  const others = new Set<string>()
  const payloads = new Map<number, VerifiedPayload>()
  const layout: Layout<Referrer> = {
    source: 'notary',
    where: `referrers of ${subject.digest}`,
    maxAttempts: MAX_ATTESTED_REFERRERS,
    find: () => findReferrers(subject, artifactType, registry, others),
    async check({ rank, artifact, layer }) {
      const about = { repository: subject.repository, digest: artifact.digest }
      const signatures = notaryLayout(attestor, {
        artifact,
        subject: about,
        registry,
        now,
        revocation,
      })
      const verdict = toVerdict(await examineLayout(signatures, false))
      if (verdict.kind !== 'verified') return verdict
      const bytes = await registry.blob(subject.repository, layer, MAX_BLOB_BYTES)
      payloads.set(rank, { bytes, blob: { digest: layer.digest, size: layer.size } })
      return verdict
    },
  }
  const result = await examineLayout(layout, false)
  const payload = payloads.get(Math.min(...payloads.keys()))
  const wanted = { subject, type: `artifact type ${artifactType}`, others }
  return conclude([{ result, payload, isOpenEnded: false }], wanted)
}

async function findReferrers(
  subject: Subject,
  artifactType: string,
  registry: RegistrySession,
  others: Set<string>,
): Promise<FoundSignatures<Referrer>> {
  const { descriptors, omitted } = await registry.referrers(subject.repository, subject.digest)
  const hinted = [artifactType, EMPTY_TYPE, '']
  // A listing often omits the type, but a type that it does state is reliable.
  const maybe = descriptors.filter(
    ({ artifactType: hint = '' }) => hinted.includes(hint) || !others.add(quote(hint)),
  )
  const signatures = maybe.map(({ digest }, rank) => ({
    location: digest,
    async read() {
      const manifest = await registry.manifest(subject.repository, digest)
      if (manifest === undefined) throw malformed('the referrer is listed but gone')
      const { json, descriptor } = manifest
      const stated = statedType(json)
      if (stated !== artifactType) {
        others.add(quote(stated))
        return undefined
      }
      assertSubject(json, subject.digest)
      const layers = dig(json, 'layers')
      if (!Array.isArray(layers) || layers.length !== 1) {
        throw malformed('invalid referrer descriptor, must have only one layer')
      }
      return { rank, artifact: descriptor, layer: readDescriptor(layers[0]) }
    },
  }))
  return { signatures, omitted }
}

/** The verdict on one referrer from its signatures. Throws when they could not be read. */
function toVerdict(found: Awaited<ReturnType<typeof examineLayout>>): SignatureVerdict {
  const { signer, candidates, fault, omitted } = found
  const details = candidates.map(({ detail }) => detail)
  if (signer !== undefined) return { kind: 'verified', signer, detail: details.at(-1) ?? '' }
  // Thrown instead of returned, so that the other referrers are still examined.
  if (fault !== undefined) throw fault
  if (omitted > 0) {
    const error = new AdmissionError('REGISTRY_TOO_LARGE', 'more signatures than are looked at')
    return { kind: 'inconclusive', error }
  }
  const detail = details.slice(0, 3).join('; ') || 'it has no Notary Project signature'
  return { kind: 'rejected', detail }
}
