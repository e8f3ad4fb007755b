import { toPem } from '#cli/crypto/pem.ts'
import { concat, toBase64, toHex, utf8 } from '#shared/bytes.ts'
import { computeDigest, describeKey, exportSpki, type Pair, signWith } from './keys.ts'

/** Rekor v1 and v2 entries of a local Sigstore. */

/** Generated JSON that the caller may modify. */
export type Document = Record<string, unknown>

export interface LogSubmission {
  signature: Uint8Array
  /** The signer's certificate; without one, its key is logged. */
  leaf: Uint8Array | undefined
  signer: Pick<Pair, 'publicKey'>
  payload: Uint8Array
  /** What was signed. */
  message: Uint8Array
  /** The DSSE envelope as it is stored. By default it is the one that `createEnvelope` makes. */
  envelope?: Uint8Array | undefined
  hash: string
}

export interface EntryOptions {
  content?: 'message' | 'dsse'
  rekor?: 'v1' | 'v2' | 'unknown' | 'none'
  /** Kind and version of the entry. */
  kind?: string
  /** Seconds. */
  integratedTime?: number
  /** Edits the body before the log signs it, giving a genuine entry for different content. */
  changeBody?: (body: Document) => void
  promise?: boolean
  proof?: boolean
  /** Rewrites the checkpoint's text before the log signs it. */
  note?: (note: string) => string
  /** Rewrites the signature lines. */
  signatures?: (lines: string) => string
}

export interface Log {
  key: Pair
  name: string
  isV2: boolean
}

export const IN_TOTO = 'application/vnd.in-toto+json'

/** Rekor v1 ends the origin of its checkpoints with this, and cosign tells the versions apart by it. */
const TREE_ID = '1193050959916656506'

/** An entry's place in its tree, and in all trees of Rekor v1. */
const LEAF_INDEX = 1
const V1_INDEX = 41

/** The byte that stands for Ed25519 in the key ID of a signed note. */
const ED25519_NOTE = 1

/** The DSSE envelope of an in-toto statement. */
export function createEnvelope(payload: Uint8Array, signature: Uint8Array): Document {
  const signatures = [{ sig: toBase64(signature) }]
  return { payloadType: IN_TOTO, payload: toBase64(payload), signatures }
}

/** A log's ID. That of an Ed25519 key also covers the log's name (https://c2sp.org/signed-note). */
export function getLogId({
  key,
  name,
}: {
  key: Pick<Pair, 'publicKey'>
  name: string
}): Uint8Array {
  const spki = exportSpki(key)
  if (key.publicKey.asymmetricKeyType !== 'ed25519') return computeDigest(spki)
  return computeDigest(concat(utf8(`${name}\n`), Uint8Array.of(ED25519_NOTE), spki.subarray(-32)))
}

/**
 * A Sigstore bundle's log entry, with inclusion promise and proof. Rekor v2 entries have neither a
 * promise nor an integrated time.
 */
export function logEntry(
  log: Log,
  about: LogSubmission,
  options: EntryOptions & { integratedTime: number },
): Document {
  const byContent = options.content === 'dsse' ? 'dsse 0.0.1' : 'hashedrekord 0.0.1'
  const kind = options.kind ?? (log.isV2 ? 'hashedrekord 0.0.2' : byContent)
  const content = createBody(kind, about)
  options.changeBody?.(content)
  const bytes = utf8(JSON.stringify(content))
  const [name, version] = kind.split(' ')
  const body = toBase64(bytes)
  const promised = !log.isV2 && options.promise !== false
  return {
    // Rekor v1 counts the entries of its earlier trees too, and Rekor v2 has one tree.
    logIndex: String(log.isV2 ? LEAF_INDEX : V1_INDEX),
    logId: { keyId: toBase64(getLogId(log)) },
    kindVersion: { kind: name, version },
    ...(log.isV2 ? {} : { integratedTime: String(options.integratedTime) }),
    ...(promised ? { inclusionPromise: createPromise(log, body, options.integratedTime) } : {}),
    ...(options.proof === false ? {} : { inclusionProof: createProof(log, bytes, options) }),
    canonicalizedBody: body,
  }
}

function createPromise(log: Log, body: string, integratedTime: number): Document {
  const promised = { body, integratedTime, logID: toHex(getLogId(log)), logIndex: V1_INDEX }
  return { signedEntryTimestamp: toBase64(signWith(utf8(JSON.stringify(promised)), log.key)) }
}

/** An inclusion proof for the middle leaf of a three-leaf Merkle tree. */
function createProof(log: Log, body: Uint8Array, options: EntryOptions): Document {
  const leaf = (bytes: Uint8Array) => computeDigest(concat(Uint8Array.of(0), bytes))
  const node = (left: Uint8Array, right: Uint8Array) =>
    computeDigest(concat(Uint8Array.of(1), left, right))
  const [first, last] = [leaf(utf8('first')), leaf(utf8('last'))]
  const root = node(node(first, leaf(body)), last)
  const origin = log.isV2 ? log.name : `${log.name} - ${TREE_ID}`
  const plain = `${origin}\n3\n${toBase64(root)}\n`
  const note = options.note?.(plain) ?? plain
  const signed = toBase64(concat(getLogId(log).subarray(0, 4), signWith(utf8(note), log.key)))
  const lines = `— ${log.name} ${signed}\n`
  return {
    logIndex: String(LEAF_INDEX),
    treeSize: '3',
    rootHash: toBase64(root),
    hashes: [toBase64(first), toBase64(last)],
    checkpoint: { envelope: `${note}\n${options.signatures?.(lines) ?? lines}` },
  }
}

function createBody(kind: string, about: LogSubmission): Document {
  const [name, apiVersion] = kind.split(' ')
  return { apiVersion, kind: name, spec: getSpec(kind, about) }
}

function getSpec(kind: string, about: LogSubmission): Document {
  const { signature, leaf, signer, payload, message, hash } = about
  const { envelope = utf8(JSON.stringify(createEnvelope(payload, signature))) } = about
  const verifier = {
    keyDetails: describeKey(signer),
    ...(leaf === undefined
      ? { publicKey: { rawBytes: toBase64(exportSpki(signer)) } }
      : { x509Certificate: { rawBytes: toBase64(leaf) } }),
  }
  const label = leaf === undefined ? 'PUBLIC KEY' : 'CERTIFICATE'
  const pem = toBase64(utf8(toPem(label, leaf ?? exportSpki(signer))))
  const sig = toBase64(signature)
  const hex = (bytes: Uint8Array, algorithm = 'sha256') => ({
    algorithm,
    value: toHex(computeDigest(bytes, algorithm)),
  })
  const tagged = (bytes: Uint8Array, algorithm = 'sha256') => ({
    algorithm: `SHA2_${algorithm.slice(3)}`,
    digest: toBase64(computeDigest(bytes, algorithm)),
  })
  switch (kind) {
    case 'hashedrekord 0.0.1':
      return {
        data: { hash: hex(message, hash) },
        signature: { content: sig, publicKey: { content: pem } },
      }
    case 'hashedrekord 0.0.2':
      return {
        hashedRekordV002: {
          data: tagged(message, hash),
          signature: { content: sig, verifier },
        },
      }
    case 'dsse 0.0.1':
      return {
        envelopeHash: hex(envelope),
        payloadHash: hex(payload),
        signatures: [{ signature: sig, verifier: pem }],
      }
    case 'dsse 0.0.2':
      return {
        dsseV002: { payloadHash: tagged(payload), signatures: [{ content: sig, verifier }] },
      }
    case 'intoto 0.0.1':
      return { content: { hash: hex(envelope), payloadHash: hex(payload) }, publicKey: pem }
    case 'intoto 0.0.2': {
      const signatures = [{ sig: toBase64(utf8(sig)), publicKey: pem }]
      return {
        content: {
          envelope: { payloadType: IN_TOTO, signatures },
          hash: hex(envelope),
          payloadHash: hex(payload),
        },
      }
    }
    default:
      return {}
  }
}
