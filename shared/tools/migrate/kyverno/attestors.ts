import type { Origin } from '../notes.ts'
import {
  type Demand,
  failClosed,
  type MigratedAttestor,
  type MigrationSettings,
  type PlannedAttestation,
} from '../plan.ts'
import {
  given,
  isPublicSigstore,
  keyFromSecret,
  pemBlocks,
  privateSigstore,
  toCosignKey,
} from '../signers.ts'
import { asRegex, hasWildcard } from '../wildcards.ts'
import {
  attestorSetShape,
  hasVariables,
  type KyvernoAttestor,
  type KyvernoAttestorSet,
  type KyvernoVerification,
} from './shapes.ts'

/** What the attestors of one entry of `verifyImages` share. */
export interface EntryContext {
  verification: KyvernoVerification
  settings: MigrationSettings
  attestation?: PlannedAttestation
}

/** A set needs `count` of its entries, or all. Each key in `publicKeys` is one entry. */
export function setDemand(set: KyvernoAttestorSet, context: EntryContext, at: Origin): Demand {
  const of = (set.entries ?? []).flatMap((entry, index) =>
    entryDemands(entry, context, at.at('entries', index)),
  )
  if (of.length === 0) return failClosed(at, 'a set of attestors needs entries: add one')
  return { least: set.count || of.length, of }
}

function entryDemands(entry: KyvernoAttestor, context: EntryContext, at: Origin): Demand[] {
  const { attestation, verification } = context
  const kinds = [entry.keys, entry.certificates, entry.keyless, entry.attestor]
  if (kinds.filter((kind) => kind !== undefined).length !== 1) {
    return [
      failClosed(at, 'an entry needs one of keys, certificates, keyless and attestor: name one'),
    ]
  }
  if (entry.attestor !== undefined) {
    if (attestation)
      return [failClosed(at, 'Kyverno ignores nested attestor sets in an attestation: flatten it')]
    const nested = at.at('attestor').read(attestorSetShape, entry.attestor)
    if (nested === undefined)
      return [failClosed(at, 'this nested attestor set is invalid: correct it')]
    return [setDemand(nested, context, at.at('attestor'))]
  }
  if (hasVariables([entry, verification.repository, verification.annotations])) {
    return [
      failClosed(at, 'variables are not substituted: put their values here, or use an expression'),
    ]
  }
  const planned = verification.type === 'Notary' ? notary(entry, at) : cosign(entry, context, at)
  if (planned === false) return [false]
  // For attestations Kyverno does not split `publicKeys`, and reads the first key alone.
  const used = attestation === undefined ? planned : planned.slice(0, 1)
  if (used.length < planned.length) at.report('note', 'only the first key is used, as in Kyverno')
  return used.map((by) => ({ by, ...(attestation && { attestation }) }))
}

function notary({ certificates }: KyvernoAttestor, origin: Origin): MigratedAttestor[] | false {
  if (certificates === undefined) return failClosed(origin, 'Notary needs certificates: add them')
  const value = [certificates.cert, certificates.certChain].filter(Boolean).join('\n')
  return [{ name: 'notary', origin, fields: { notary: { certs: { value } } } }]
}

function cosign(entry: KyvernoAttestor, context: EntryContext, origin: Origin) {
  const { verification } = context
  const { rekor = {}, ctlog = {} } = entry.keys ?? entry.certificates ?? entry.keyless ?? {}
  const hasOwnTrust = (rekor.ignoreTlog || rekor.pubkey) && (!entry.keyless || entry.keyless.roots)
  if (!isPublicSigstore(rekor.url) && !hasOwnTrust)
    return failClosed(origin, privateSigstore(rekor.url))
  const annotations = { ...(entry.annotations ?? verification.annotations) }
  const isAnnotated = Object.keys(annotations).length > 0
  if (context.attestation && isAnnotated) {
    return failClosed(
      origin,
      'annotations are not supported on attestations, here or in Kyverno: remove them',
    )
  }
  const isBundle = verification.type === 'SigstoreBundle'
  const bundleError = isBundle && whyNoBundle(entry, verification)
  if (bundleError) return failClosed(origin, bundleError)
  const repository = entry.repository || verification.repository
  if (isBundle && repository) {
    origin.report('note', 'repository is left out: Kyverno looks for bundles beside the image')
  }
  const common = given({
    annotations: isAnnotated ? annotations : undefined,
    source: isBundle ? undefined : given({ repository }),
    ctlog: given({
      rekorPubKey: rekor.pubkey,
      ctLogPubKey: ctlog.pubkey,
      tsaCertChain: ctlog.tsaCertChain,
      insecureIgnoreTlog: rekor.ignoreTlog || undefined,
      insecureIgnoreSCT: ctlog.ignoreSCT || undefined,
    }),
  })
  const signers = translateSigners(entry, context, origin)
  if (signers === false) return false
  return signers.map(
    (signer): MigratedAttestor => ({
      name: Object.keys(signer).join(),
      origin,
      fields: { cosign: { ...signer, ...common } },
    }),
  )
}

/** Kyverno verifies bundles with another library, which reads an attestor differently. */
function whyNoBundle(entry: KyvernoAttestor, { roots }: KyvernoVerification): string | undefined {
  const { keys, certificates, keyless } = entry
  const { rekor = {}, ctlog = {} } = keys ?? keyless ?? {}
  const trust = [
    certificates,
    keyless?.roots,
    roots,
    rekor.pubkey,
    ctlog.pubkey,
    ctlog.tsaCertChain,
  ]
  if (trust.some(Boolean)) {
    return 'for bundles Kyverno ignores CAs and keys of logs: remove them, or write the attestor by hand'
  }
  if (rekor.ignoreTlog && !ctlog.ignoreSCT) {
    return 'with ignoreTlog alone, Kyverno requires a timestamp in the bundle: also set ignoreSCT to accept bundles without one'
  }
  if (keyless === undefined) return undefined
  const { issuer, issuerRegExp, subject, subjectRegExp } = keyless
  if (subject && subjectRegExp)
    return 'for bundles, subject and subjectRegExp are mutually exclusive: keep one'
  if ((issuer || issuerRegExp) && (subject || subjectRegExp)) return undefined
  return 'Kyverno requires an issuer and a subject for bundles: set both'
}

function translateSigners(
  entry: KyvernoAttestor,
  context: EntryContext,
  at: Origin,
): object[] | false {
  const { keys, certificates, keyless = {} } = entry
  if (certificates !== undefined) {
    const { cert, certChain } = certificates
    // Kyverno checks the chain before it reads `ctlog`, and then misses an SCT or the log's key.
    if (cert && certChain) {
      return failClosed(
        at,
        'Kyverno rejects every signature when both cert and certChain are set: keep one',
      )
    }
    if (cert && isOtherHash(entry.signatureAlgorithm)) {
      return failClosed(
        at,
        'signatureAlgorithm is not supported with a certificate: put its public key in keys',
      )
    }
    const certificate = given({
      cert: given({ value: cert }),
      certChain: given({ value: certChain }),
    })
    return [{ certificate }]
  }
  if (keys === undefined) return translateKeyless(keyless, context.verification, at.at('keyless'))
  const hash = keys.signatureAlgorithm
  if (isOtherHash(entry.signatureAlgorithm) && entry.signatureAlgorithm !== hash) {
    const message = 'Kyverno reads only the signatureAlgorithm inside keys, and so does this policy'
    at.at('signatureAlgorithm').report('note', message)
  }
  const { publicKeys, secret, kms = '' } = keys
  const text =
    publicKeys?.trim() || (secret ? `k8s://${secret.namespace ?? ''}/${secret.name}` : kms.trim())
  const [, namespace, name] = /^k8s:\/\/([^/]*)\/(.+)$/.exec(text) ?? []
  if (name === undefined) return pemBlocks(text).map((key) => ({ key: toCosignKey(key, hash, at) }))
  const entries = context.settings.secret(name, namespace)
  const [first] = pemBlocks(entries?.['cosign.pub'] ?? '')
  const stored = keyFromSecret(name, first, 'cosign.pub', at)
  return stored !== false && [{ key: toCosignKey(stored, hash, at) }]
}

function isOtherHash(name: string | undefined): boolean {
  return Boolean(name) && name !== 'sha256'
}

function translateKeyless(
  keyless: NonNullable<KyvernoAttestor['keyless']>,
  { type, roots }: KyvernoVerification,
  at: Origin,
): object[] | false {
  const { issuer, issuerRegExp, subject, subjectRegExp, additionalExtensions = {} } = keyless
  if (roots && !keyless.roots)
    return failClosed(
      at,
      'Kyverno ignores roots that are set next to attestors: move them into this attestor',
    )
  if (issuer && issuerRegExp)
    return failClosed(at, 'issuer and issuerRegExp are mutually exclusive: keep one')
  if (Object.values(additionalExtensions).some(hasWildcard)) {
    return failClosed(
      at.at('additionalExtensions'),
      'extensions are compared exactly: use a value without wildcards',
    )
  }
  // The library that verifies bundles knows no wildcards.
  const isBundle = type === 'SigstoreBundle'
  const fieldOf = (name: string, pattern: string) =>
    hasWildcard(pattern) && !isBundle
      ? { [`${name}RegExp`]: asRegex(pattern) }
      : { [name]: pattern }
  const issued = issuer ? fieldOf('issuer', issuer) : { issuerRegExp: issuerRegExp || '.*' }
  const subjects = [
    ...(subject ? [fieldOf('subject', subject)] : []),
    ...(subjectRegExp || !subject ? [{ subjectRegExp: subjectRegExp || '.*' }] : []),
  ]
  if (!(subject || subjectRegExp) || !(issuer || issuerRegExp)) {
    at.report(
      'note',
      'without a subject or an issuer, any value of that field is accepted, as in Kyverno',
    )
  }
  const fields = given({
    identities: subjects.map((each) => ({ ...issued, ...each })),
    roots: keyless.roots,
    additionalExtensions:
      Object.keys(additionalExtensions).length > 0 ? additionalExtensions : undefined,
  })
  return [{ keyless: fields }]
}
