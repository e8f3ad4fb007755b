import { AdmissionError } from '../../errors.ts'
import type { RegistrySession } from '../../registry/types.ts'
import type { SignatureCheck } from '../check.ts'
import type { FoundSignature, FoundSignatures, SignedContent, Subject } from '../content.ts'
import { findBundles } from '../layouts/bundle.ts'
import { attestationTag, findTagAttestations } from '../layouts/cosign.ts'
import { examineLayout, type Layout } from '../layouts/examine.ts'
import { UnwantedPredicate } from '../statement.ts'
import type { AttestationVerification, Candidate, VerifiedPayload } from '../types.ts'
import { conclude, type Examined } from './verdict.ts'

export interface StatementSources {
  registry: RegistrySession
  check: SignatureCheck
}

/** A statement and its precedence within its layout; rank 0 wins. */
interface Ranked {
  rank: number
  content: SignedContent
}

/**
 * Verifies that the attestor signed an in-toto statement of this predicate type, in a Sigstore
 * bundle among the image's referrers or a layer of its `.att` tag. The newest one wins, as far as
 * order shows age, so both layouts are read backwards. Other types are skipped.
 */
export async function examineStatements(
  subject: Subject,
  predicateType: string,
  { registry, check }: StatementSources,
): Promise<AttestationVerification> {
  const { digest, tagPrefix } = subject
  const wanted = [predicateType]
  const others = new Set<string>()
  const tag = attestationTag(digest, tagPrefix)
  const examineOne = (
    source: Candidate['source'],
    where: string,
    find: () => Promise<FoundSignatures>,
  ) => examineNewestFirst({ source, where, find, others }, check)
  const examined = await Promise.all([
    examineOne('bundle', `referrers of ${digest}`, () => findBundles(subject, registry, wanted)),
    examineOne('tag', tag, () => findTagAttestations(subject, registry, wanted)),
  ])
  return conclude(examined, { subject, type: `predicate type ${predicateType}`, others })
}

async function examineNewestFirst(
  place: Pick<Layout<Ranked>, 'source' | 'where'> & {
    find: () => Promise<FoundSignatures>
    others: Set<string>
  },
  check: SignatureCheck,
): Promise<Examined> {
  const payloads = new Map<number, VerifiedPayload>()
  const layout: Layout<Ranked> = {
    source: place.source,
    where: place.where,
    async find() {
      const { signatures, omitted } = await place.find()
      return {
        omitted,
        signatures: signatures.toReversed().map((found, rank) => ranked(found, rank, place.others)),
      }
    },
    async check({ rank, content }) {
      const verdict = await check(content)
      if (verdict.kind === 'verified') payloads.set(rank, payloadOf(content))
      return verdict
    },
  }
  const result = await examineLayout(layout, false)
  const payload = payloads.get(Math.min(...payloads.keys()))
  // Truncation drops the newest entries of a referrers list, but the oldest layers of a tag.
  return { result, payload, isOpenEnded: place.source === 'bundle' }
}

function ranked(found: FoundSignature, rank: number, others: Set<string>): FoundSignature<Ranked> {
  return {
    location: found.location,
    async read() {
      try {
        const content = await found.read()
        // A message signature over the manifest may match a wanted type, but has no statement.
        return content?.statement && { rank, content }
      } catch (thrown) {
        if (!(thrown instanceof UnwantedPredicate)) throw thrown
        others.add(thrown.predicateType)
        return undefined
      }
    },
  }
}

function payloadOf({ statement, blob }: SignedContent): VerifiedPayload {
  if (statement !== undefined && blob !== undefined) {
    return { bytes: statement, blob: { digest: blob.digest, size: blob.size } }
  }
  throw new AdmissionError('INTERNAL', 'a verified attestation without its statement')
}
