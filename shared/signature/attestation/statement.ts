import { type Bytes, sha256Digest, utf8 } from '../../bytes.ts'
import { fieldAt } from '../../json/fields.ts'
import { canonicalJson } from '../../json.ts'
import type { SignatureCheck } from '../check.ts'
import type { FoundSignatures, ImageSubject, SignedContent } from '../content.ts'
import { IN_TOTO, openEnvelope, readEnveloping } from '../dsse.ts'
import { valueAt } from '../json-span.ts'
import { attestationTag } from '../layouts/cosign.ts'
import type { Finder } from '../layouts/discover.ts'
import type {
  Attestation,
  AttestationVerification,
  AttestedBlob,
  Candidate,
  Fingerprint,
} from '../types.ts'
import { readJson, unlessMalformed } from '../untrusted.ts'
import { findNewest } from './newest.ts'
import { findStatedTime } from './stated-time.ts'
import { conclude } from './verdict.ts'

export interface StatementSources {
  finder: Finder
  check: SignatureCheck
  /** Of all attestations of the review. */
  maxBytes: number
  thorough: boolean
  needsHistory?: boolean | undefined
}

type Attested = SignedContent & { statement: Bytes; blob: AttestedBlob }

/** A predicate up to this size is compared as a value, and a larger one as it is written, bytes. */
const MAX_PARSED_PREDICATE_BYTES = 65_536

/**
 * Verifies that the attestor signed an in-toto statement of this predicate type, in a Sigstore
 * bundle among the image's referrers or a layer of its `.att` tag. The newest one gives the
 * payload.
 */
export async function examineStatements(
  subject: ImageSubject,
  predicateType: string,
  { finder, check, maxBytes, thorough, needsHistory }: StatementSources,
): Promise<AttestationVerification> {
  const { digest, tagPrefix } = subject
  const expected = [predicateType]
  const examine = (
    source: Candidate['source'],
    where: string,
    find: () => Promise<FoundSignatures>,
  ) =>
    findNewest<Attested>(
      {
        source,
        where,
        find: async () => statementsOf(await find()),
        check,
        prepare: check.prepare,
        fitsAttestor: check.fitsAttestor,
        statedIn: ({ statement }) => findStatedTime(statement, predicateType),
        maxBytes,
        getFingerprint: needsHistory ? getFingerprint : undefined,
      },
      thorough,
    )
  const examined = await Promise.all([
    examine('bundle', `referrers of ${digest}`, () => finder.amongReferrers(subject, expected)),
    examine('tag', attestationTag(digest, tagPrefix), () =>
      finder.underAttestationTag(subject, expected),
    ),
  ])
  return conclude(
    examined,
    { subject, type: `predicate type ${predicateType}` },
    async ({ statement, blob }) => ({
      bytes: statement,
      blob: { digest: blob.digest, size: blob.size },
    }),
  )
}

/**
 * Only the predicate counts as content, because a statement's subject names the repository in which
 * it was attested. Two signing tools also differ in spaces and in the order of members.
 */
async function getFingerprint({ statement, blob }: Attested): Promise<Fingerprint> {
  const predicate = valueAt(statement, ['predicate']) ?? statement
  const isSmall = predicate.length <= MAX_PARSED_PREDICATE_BYTES
  const value = isSmall ? unlessMalformed(() => readJson(predicate)) : undefined
  const content = await sha256Digest(value === undefined ? predicate : utf8(canonicalJson(value)))
  return { stored: blob.digest, content }
}

/** A message signature over the manifest may match a wanted type, but has no statement. */
function statementsOf(found: FoundSignatures): FoundSignatures<Attested> {
  const signatures = found.signatures.map(({ location, created, screen, read }) => ({
    location,
    ...(created && { created }),
    ...(screen && { screen }),
    async read() {
      const content = await read()
      const { statement, blob } = content ?? {}
      return content && statement && blob && { ...content, statement, blob }
    },
  }))
  return { ...found, signatures }
}

/**
 * The attestation payload in a blob: a referrer's layer as it is, or the statement in a DSSE
 * envelope or Sigstore bundle. Verifies nothing. Throws `SIGNATURE_MALFORMED` or `JSON_INVALID`.
 */
export function extractPayload(blob: Bytes, attestation: Attestation): Bytes {
  if ('referrer' in attestation) return blob
  const isBundle = valueAt(blob, ['dsseEnvelope']) !== undefined
  const { json, encoded } = readEnveloping(blob, isBundle ? 'bundle' : 'envelope')
  return openEnvelope(fieldAt(json, 'dsseEnvelope') ?? json, blob.length, IN_TOTO, encoded).payload
}
