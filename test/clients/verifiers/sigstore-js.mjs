// Reads a list of fixtures (fixture.ts) from the file that is named, and prints what @sigstore/verify says of each.
import { createHash, createPublicKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { bundleFromJSON } from '@sigstore/bundle'
import { TrustedRoot } from '@sigstore/protobuf-specs'
import { toSignedEntity, toTrustMaterial, Verifier } from '@sigstore/verify'

const decode = (base64) => Buffer.from(base64, 'base64')

const fixtures = JSON.parse(readFileSync(process.argv[2], 'utf8'))
process.stdout.write(JSON.stringify(fixtures.map(answer)))

function answer(fixture) {
  const errors = []
  for (const root of fixture.roots) {
    for (const identity of fixture.signer.identities ?? [undefined]) {
      try {
        verify(fixture, root, identity)
        return { accepts: true }
      } catch (thrown) {
        errors.push(String(thrown))
      }
    }
  }
  return { accepts: false, error: errors.join('; ') }
}

function verify({ signed, signer }, { json, thresholds }, identity) {
  const root = TrustedRoot.fromJSON(json)
  const bundle =
    signed.bundle === undefined ? convertLayer(signed, signer) : JSON.parse(decode(signed.bundle))
  // The library has no setting that ignores a log or timestamps, so it does not get what the policy ignores.
  const material = bundle.verificationMaterial
  if (root.tlogs.length === 0 && thresholds.logs === 0) delete material.tlogEntries
  if (root.timestampAuthorities.length === 0) delete material.timestampVerificationData
  const artifact = signed.layer ?? signed.artifact.bytes
  const entity = toSignedEntity(bundleFromJSON(bundle), artifact && decode(artifact))
  if (signer.key !== undefined) entity.key = { $case: 'public-key', hint: '' }
  const findKey = () => ({
    publicKey: createPublicKey({ key: decode(signer.key), format: 'der', type: 'spki' }),
    validFor: () => true,
  })
  const verifier = new Verifier(toTrustMaterial(root, findKey), {
    tlogThreshold: thresholds.logs,
    ctlogThreshold: thresholds.certificateLogs,
    // A key does not expire, so it needs a time only where no log vouches for the signature.
    timestampThreshold: signer.key !== undefined && thresholds.logs > 0 ? 0 : thresholds.times,
  })
  const found = verifier.verify(entity, identity && toPolicy(identity))
  if (identity?.issuerRegExp && !found.identity.extensions.issuer.match(identity.issuerRegExp))
    throw new Error('the issuer does not match')
}

function toPolicy({ issuer, subject, subjectRegExp, extensions = {} }) {
  return {
    // The library takes every name as a pattern.
    subjectAlternativeName: subject ? `^${RegExp.escape(subject)}$` : subjectRegExp,
    extensions: issuer ? { issuer } : {},
    oids: Object.entries(extensions).map(([oid, value]) => ({
      oid: { id: oid.split('.').map(Number) },
      value: Buffer.from(value),
    })),
  }
}

/** The library reads no tag layout, so a layer becomes the bundle of version 0.1 that holds the same. */
function convertLayer({ layer, signature, annotations }, { key, pinned }) {
  const { certificate, bundle, timestamp } = annotations
  const leaf = key ? undefined : (pinned ?? new X509Certificate(certificate).raw.toString('base64'))
  const digest = createHash('sha256').update(decode(layer)).digest('base64')
  const stamps = timestamp
    ? [{ signedTimestamp: JSON.parse(timestamp).SignedRFC3161Timestamp }]
    : []
  return {
    mediaType: 'application/vnd.dev.sigstore.bundle+json;version=0.1',
    verificationMaterial: {
      ...(key
        ? { publicKey: {} }
        : { x509CertificateChain: { certificates: [{ rawBytes: leaf }] } }),
      // The annotation is parsed only if the entry is wanted.
      get tlogEntries() {
        return bundle ? [convertEntry(JSON.parse(bundle))] : []
      },
      timestampVerificationData: { rfc3161Timestamps: stamps },
    },
    ...(signature === undefined
      ? { dsseEnvelope: JSON.parse(decode(layer)) }
      : { messageSignature: { messageDigest: { algorithm: 'SHA2_256', digest }, signature } }),
  }
}

function convertEntry({ SignedEntryTimestamp, Payload }) {
  const { kind, apiVersion } = JSON.parse(decode(Payload.body))
  return {
    logIndex: Payload.logIndex,
    logId: { keyId: Buffer.from(Payload.logID, 'hex').toString('base64') },
    kindVersion: { kind, version: apiVersion },
    integratedTime: Payload.integratedTime,
    inclusionPromise: { signedEntryTimestamp: SignedEntryTimestamp },
    canonicalizedBody: Payload.body,
  }
}
