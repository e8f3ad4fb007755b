import { type Bytes, equal, fromHex } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import type { LayerEvidence, SignedContent } from '../content.ts'
import { computeDigest } from '../keys/key.ts'
import { findMismatch } from '../keys/mismatch.ts'
import { readWithoutPredicate, STATEMENT_TYPES } from '../statement.ts'
import type { HashAlgorithm } from '../types.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { quote } from '../untrusted.ts'
import { type Evidence, parseSigstoreBundle, type SigstoreBundle } from './bundle.ts'
import { readLayerEvidence } from './layer.ts'
import type { ExpectedEntry } from './log-body.ts'
import { Refusal } from './refusal.ts'
import type { SignerKey } from './signer.ts'
import type { Artifact, OpenedBundle, RootExpectation, Trust } from './types.ts'

/** A parsed signature with its evidence, whether from a Sigstore bundle or a cosign layer. */
export interface SignedEntity {
  evidence: Evidence
  /** The in-toto statement, for DSSE. */
  statement: Bytes | undefined
  /** The bytes that an RFC 3161 timestamp must cover. */
  timestamped: Bytes
  /** Returns the values that every log entry must match. Throws `Refusal`. */
  verifySignatureAndSubject(signerKey: SignerKey): Promise<ExpectedEntry>
}

const ALGORITHMS: readonly HashAlgorithm[] = ['sha512', 'sha384', 'sha256']

/** Parses a Sigstore bundle. Throws `SIGNATURE_MALFORMED` or `JSON_INVALID`. */
export function bundleEntity(
  source: Uint8Array | OpenedBundle,
  { artifact, trust }: RootExpectation & { artifact: Artifact },
): SignedEntity {
  const bundle = parseSigstoreBundle(source, { entries: readsEntries(trust) })
  const { content } = bundle
  return {
    evidence: bundle,
    statement: 'envelope' in content ? content.envelope.payload : undefined,
    timestamped: 'envelope' in content ? content.envelope.signature : content.message.signature,
    verifySignatureAndSubject: (signerKey) => verifyContent(bundle, signerKey, artifact),
  }
}

/** Parses a layer's annotations. Throws `SIGNATURE_MALFORMED` or `JSON_INVALID`. */
export function layerEntity(
  { message, signature, statement }: SignedContent,
  layer: LayerEvidence,
  { signer, trust }: RootExpectation,
): SignedEntity {
  return {
    evidence: readLayerEvidence(layer, {
      certificate: !('key' in signer),
      entries: readsEntries(trust),
    }),
    statement,
    timestamped: layer.stamped,
    // The subject was matched with the image when the layer was read.
    async verifySignatureAndSubject(signerKey) {
      await verifySignature(signerKey, message, signature)
      return {
        signature,
        verifiers: signerKey.verifiers,
        messageDigest: hasher(message),
        ...(statement && { payloadDigest: hasher(statement) }),
      }
    },
  }
}

/** Without trusted logs, entries are not even parsed. */
const readsEntries = ({ logs, thresholds }: Trust) => logs.length > 0 || thresholds.logs > 0

/** Verifies a Sigstore bundle's signature, and that its subject or digest is the artifact's. */
async function verifyContent(
  { content }: SigstoreBundle,
  signerKey: SignerKey,
  artifact: Artifact,
): Promise<ExpectedEntry> {
  const { verifiers } = signerKey
  const computeDigest = digesterOf(artifact)
  if ('envelope' in content) {
    const { payload, message, signature } = content.envelope
    await verifySignature(signerKey, message, signature)
    const error = await subjectError(payload, computeDigest)
    if (error !== undefined) throw new Refusal(error)
    return { signature, verifiers, messageDigest: hasher(message), payloadDigest: hasher(payload) }
  }
  const { signature, digest } = content.message
  const actual = await computeDigest(digest.algorithm)
  if (actual === undefined) {
    throw new AdmissionError(
      'INTERNAL',
      `the artifact has no ${digest.algorithm} digest to compare`,
    )
  }
  if (!equal(actual, digest.value)) throw new Refusal('bundle is for a different artifact')
  if ('bytes' in artifact) {
    await verifySignature(signerKey, artifact.bytes, signature, digest.algorithm)
  } else {
    verifyDigestSignature(signerKey, artifact, digest.algorithm, signature)
  }
  return { signature, verifiers, messageDigest: computeDigest }
}

async function verifySignature(
  { key, hashAlgorithm }: SignerKey,
  message: Bytes,
  signature: Bytes,
  algorithm?: HashAlgorithm,
): Promise<void> {
  const isUnconstrained = hashAlgorithm === undefined || algorithm === undefined
  const isWanted = isUnconstrained || hashAlgorithm === algorithm
  if (!isWanted || !(await key.verify(message, signature, hashAlgorithm ?? algorithm))) {
    const mismatch = await findMismatch(key, { message, signature }, hashAlgorithm ?? algorithm)
    if (mismatch?.isUnsupported) throw new UnsupportedForm(mismatch.reason)
    throw new Refusal(mismatch?.reason ?? 'signature does not verify under the key of the signer')
  }
}

function verifyDigestSignature(
  { spki }: SignerKey,
  artifact: Exclude<Artifact, { bytes: Bytes }>,
  algorithm: HashAlgorithm,
  signature: Bytes,
): void {
  if (artifact.verifyDigest === undefined) {
    throw new AdmissionError('INTERNAL', 'a signature over a message needs the message itself')
  }
  if (!artifact.verifyDigest(spki, algorithm, artifact.digest.value, signature)) {
    throw new Refusal('signature does not verify under the key of the signer')
  }
}

/** Digests of the artifact. Without its bytes, only the given one is available. */
function digesterOf(artifact: Artifact): ExpectedEntry['messageDigest'] {
  if ('bytes' in artifact) return hasher(artifact.bytes)
  const { algorithm: known, value } = artifact.digest
  return async (algorithm) => (algorithm === known ? value : undefined)
}

/** Digests of the bytes, memoised by algorithm. */
function hasher(bytes: Bytes): (algorithm: HashAlgorithm) => Promise<Bytes> {
  const made = new Map<HashAlgorithm, Bytes>()
  return async (algorithm) => {
    const digest = made.get(algorithm) ?? (await computeDigest(algorithm, bytes))
    made.set(algorithm, digest)
    return digest
  }
}

/**
 * Why the in-toto statement is not about the artifact, or undefined when one of its subjects is:
 * every digest of that subject which can be compared has to be the artifact's, and at least one has
 * to be there. Throws `JSON_INVALID` and `UnsupportedForm`.
 */
async function subjectError(
  payload: Bytes,
  computeDigest: (algorithm: HashAlgorithm) => Promise<Bytes | undefined>,
): Promise<string | undefined> {
  const json = readWithoutPredicate(payload)
  const type = fieldAt(json, '_type')
  if (typeof type !== 'string' || !STATEMENT_TYPES.has(type)) {
    throw new UnsupportedForm(
      `payload is of the type ${quote(type)}, expected an in-toto statement`,
    )
  }
  const subjects = fieldAt(json, 'subject')
  if (!Array.isArray(subjects)) return 'statement has no subjects'
  const known: [HashAlgorithm, Bytes][] = []
  for (const algorithm of ALGORITHMS) {
    const digest = await computeDigest(algorithm)
    if (digest !== undefined) known.push([algorithm, digest])
  }
  for (const subject of subjects) {
    const verdicts = known.flatMap(([algorithm, digest]) => {
      const hex = fieldAt(subject, 'digest', algorithm)
      if (hex === undefined) return []
      const claimed = typeof hex === 'string' ? fromHex(hex) : undefined
      return [claimed !== undefined && equal(claimed, digest)]
    })
    if (verdicts.length > 0 && verdicts.every(Boolean)) return undefined
  }
  return 'statement is for a different artifact'
}
