import { fromBase64, fromUtf8, sha256, toHex } from '../../bytes.ts'
import { Cache } from '../../cache.ts'
import { AdmissionError } from '../../errors.ts'
import { parseReference } from '../../image/reference.ts'
import { type CosignOptions, createCosignKeyAttestor } from '../../signature/attestor.ts'
import {
  createCertificateAttestor,
  createKeylessAttestor,
} from '../../signature/sigstore/attestor.ts'
import { createTrust } from '../../signature/sigstore/trust.ts'
import { TrustError, type TrustField } from '../../signature/sigstore/trust-error.ts'
import type { Trust } from '../../signature/sigstore/types.ts'
import type {
  AttestorDraft,
  CosignAttestor,
  SignatureSource,
  SigstoreTrust,
} from '../../signature/types.ts'
import { type CosignFields, type CosignSpec, isGiven } from '../document/attestors.ts'
import type { Path } from '../document/shape.ts'

/** The rest of a tag, `sha256-<64 hex>.sig`, takes 75 of its 128 characters. */
const TAG_PREFIX = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,52}$/

/** Parsed trust settings that are kept. A project has a few, and each may take a megabyte. */
const MAX_KEPT_TRUSTS = 16

/** Look-ups for trust material from outside the policy. See `LoadOptions`. */
export interface TrustSources {
  trustedRoot?: (mirror: string | undefined) => string | undefined
  tufRootHashes?: (mirror: string | undefined) => readonly string[] | undefined
}

/** An error attributed to one field of an attestor. */
export class FieldDiagnostic extends AdmissionError {
  /** Relative to the attestor's entry. */
  readonly path: Path

  constructor(path: Path, error: AdmissionError) {
    super(error.code, error.message, { cause: error })
    this.path = path
  }
}

/** A cosign attestor before validation. */
export type CosignDraft = Exclude<AttestorDraft, { kind: 'notary' }>

/**
 * Builds the attestor for a policy's `cosign` block. Trust material is resolved here, so none is
 * fetched during verification. Attestations of `predicateTypes` are accepted as signatures. Throws
 * FieldDiagnostic.
 */
export async function cosignAttestor(
  fields: CosignFields,
  predicateTypes: readonly string[],
  sources: TrustSources,
): Promise<CosignAttestor> {
  return checkedCosign(await cosignDraft(fields, predicateTypes, sources))
}

/** Validates a complete draft and returns its attestor. Throws FieldDiagnostic. */
export async function checkedCosign(draft: CosignDraft): Promise<CosignAttestor> {
  switch (draft.kind) {
    case 'cosign-key': {
      const { key, ...fields } = draft
      const path = ['key', 'kms' in key ? 'kms' : 'data']
      return at(path, () => createCosignKeyAttestor({ ...fields, ...key }))
    }
    case 'cosign-keyless':
      return at(['keyless', 'identities'], async () =>
        createKeylessAttestor(draft, await createTrustOnce(draft.trust)),
      )
    case 'cosign-certificate':
      return at(['certificate'], () => createCertificateAttestor(draft))
  }
}

/**
 * Like `cosignAttestor`, but leaves gaps for the values that expressions supply: the key is empty
 * and other fields are absent. Validates the signature source and trust settings. Throws
 * FieldDiagnostic.
 */
export async function cosignDraft(
  { name, cosign }: CosignFields,
  predicateTypes: readonly string[],
  sources: TrustSources,
): Promise<CosignDraft> {
  const { annotations = {} } = cosign
  const source = await at(['source', 'repository'], () => sourceOf(cosign))
  const trust = await trustOf(cosign, sources)
  const options: CosignOptions = {
    name,
    ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
    ...(source === undefined ? {} : { source }),
    ...(predicateTypes.length === 0 ? {} : { predicateTypes }),
    ...(trust === undefined ? {} : { trust }),
  }
  if (cosign.key !== undefined) return keyDraft(cosign.key, options)
  return cosign.keyless === undefined
    ? certificateDraft(cosign.certificate ?? {}, options)
    : keylessDraft(cosign.keyless, { ...options, trust: trust ?? {} })
}

function keyDraft(
  { data = '', kms, hashAlgorithm }: NonNullable<CosignSpec['key']>,
  options: CosignOptions,
): CosignDraft {
  return {
    kind: 'cosign-key',
    ...options,
    key: kms === undefined ? { data } : { kms },
    ...(hashAlgorithm === undefined ? {} : { hashAlgorithm }),
  }
}

function keylessDraft(
  { identities, additionalExtensions = {} }: NonNullable<CosignSpec['keyless']>,
  options: CosignOptions & { trust: SigstoreTrust },
): CosignDraft {
  const hasExtensions = Object.keys(additionalExtensions).length > 0
  const named = identities.map(({ issuer, issuerRegExp, subject, subjectRegExp }) => ({
    ...(issuer === undefined ? {} : { issuer }),
    ...(issuerRegExp === undefined ? {} : { issuerRegExp }),
    ...(subject === undefined ? {} : { subject }),
    ...(subjectRegExp === undefined ? {} : { subjectRegExp }),
    ...(hasExtensions ? { extensions: additionalExtensions } : {}),
  }))
  return { kind: 'cosign-keyless', ...options, identities: named }
}

async function certificateDraft(
  { cert, certChain }: NonNullable<CosignSpec['certificate']>,
  options: CosignOptions,
): Promise<CosignDraft> {
  const certificate = await pemAt(['certificate', 'cert', 'value'], cert?.value)
  const chain = await pemAt(['certificate', 'certChain', 'value'], certChain?.value)
  return {
    kind: 'cosign-certificate',
    ...options,
    ...(certificate === undefined ? {} : { certificate }),
    ...(chain === undefined ? {} : { chain }),
  }
}

function sourceOf({ source = {} }: CosignSpec): SignatureSource | undefined {
  const { repository, tagPrefix, PullSecrets = [] } = source
  if (repository !== undefined) {
    parseReference(repository)
    if (/@|:[^/]*$/.test(repository)) throw invalid('a repository has neither tag nor digest')
  }
  // A prefix that yields an invalid tag would make every image look unsigned.
  if (tagPrefix !== undefined && !TAG_PREFIX.test(tagPrefix)) {
    const reason = `${JSON.stringify(tagPrefix)} is not a valid prefix for a signature tag`
    throw new FieldDiagnostic(['cosign', 'source', 'tagPrefix'], invalid(reason))
  }
  const found = {
    ...(repository === undefined ? {} : { repository }),
    ...(tagPrefix === undefined ? {} : { tagPrefix }),
    ...(PullSecrets.length === 0 ? {} : { pullSecrets: PullSecrets.map(({ name }) => name) }),
  }
  return Object.keys(found).length === 0 ? undefined : found
}

/**
 * The authorities and logs that must vouch for a signature. Undefined if the key alone suffices.
 */
async function trustOf(
  cosign: CosignSpec,
  sources: TrustSources,
): Promise<SigstoreTrust | undefined> {
  const { ctlog = {}, keyless } = cosign
  const { rekorPubKey, ctLogPubKey, insecureIgnoreTlog, insecureIgnoreSCT } = ctlog
  const roots = await pemAt(['keyless', 'roots'], keyless?.roots)
  const tsaCertChain = await pemAt(['ctlog', 'tsaCertChain'], ctlog.tsaCertChain)
  const root = await rootOf(cosign, sources)
  const trust: SigstoreTrust = {
    ...(root === undefined ? {} : { root }),
    ...(roots === undefined ? {} : { roots }),
    ...(rekorPubKey === undefined ? {} : { rekorPubKey }),
    ...(ctLogPubKey === undefined ? {} : { ctLogPubKey }),
    ...(tsaCertChain === undefined ? {} : { tsaCertChain }),
    ...(insecureIgnoreTlog === true ? { ignoreTlog: true } : {}),
    ...(insecureIgnoreSCT === true ? { ignoreSct: true } : {}),
  }
  const isRootFromExpression = cosign.trustedRoot?.expression !== undefined
  // Validate the root even if no verification will use it.
  await at(['ctlog'], () =>
    isRootFromExpression
      ? createTrust({ ...trust, root: EMPTY_ROOT }, { times: 1 })
      : createTrustOnce(trust),
  )
  const isPlainKey = keyless === undefined && !isGiven(cosign.certificate?.certChain)
  // A plain key needs no trust material unless a log or timestamp authority must attest the time.
  const isEnough = isPlainKey && insecureIgnoreTlog === true && tsaCertChain === undefined
  return isEnough && !isRootFromExpression ? undefined : trust
}

/** Parsing a trusted root verifies its certificates, and nearly all attestors have the same one. */
const trusts = new Cache<readonly Trust[]>(MAX_KEPT_TRUSTS)

async function createTrustOnce(trust: SigstoreTrust): Promise<readonly Trust[]> {
  const key = JSON.stringify(trust)
  const created = trusts.get(key, 0) ?? (await createTrust(trust))
  trusts.set(key, created, Number.POSITIVE_INFINITY)
  return created
}

/** The trusted root as JSON. Undefined if the policy supplies all trust material itself. */
async function rootOf(cosign: CosignSpec, sources: TrustSources): Promise<string | undefined> {
  const { tuf, trustedRoot } = cosign
  if (isGiven(trustedRoot)) return trustedRoot.value
  const mirror = tuf?.mirror
  const missing = missingOf(cosign)
  if (tuf === undefined && missing.length === 0) return undefined
  await at(['tuf', 'root', 'data'], () => checkTufRoot(tuf, sources))
  const root = sources.trustedRoot?.(mirror)
  if (root !== undefined) return root
  const of = mirror === undefined ? '' : ` of ${mirror}`
  const without =
    cosign.key !== undefined && missing.length > 0
      ? ', or ctlog.insecureIgnoreTlog: true for a key without a log'
      : ''
  const message = `no trusted root${of} is known, and ${missing.join(', ') || 'tuf'} needs one: run countersign trust, set trustedRoot.value${without}`
  const path = mirror === undefined ? [] : ['tuf', 'mirror']
  throw new FieldDiagnostic(['cosign', ...path], new AdmissionError('CONFIG_INVALID', message))
}

/** The trust material that the attestor needs from a trusted root. */
function missingOf({ key, keyless, certificate, ctlog = {} }: CosignSpec): string[] {
  const { rekorPubKey, ctLogPubKey, insecureIgnoreTlog, insecureIgnoreSCT } = ctlog
  const isChain = key === undefined && (keyless !== undefined || isGiven(certificate?.certChain))
  const needs = {
    'the certificate authority': keyless !== undefined && keyless.roots === undefined,
    'the transparency log': insecureIgnoreTlog !== true && rekorPubKey === undefined,
    'the certificate log': isChain && insecureIgnoreSCT !== true && ctLogPubKey === undefined,
  }
  return Object.entries(needs).flatMap(([what, isMissing]) => (isMissing ? [what] : []))
}

/**
 * Checks that `tuf.root.data` is the TUF root configured for the mirror. The mirror's metadata was
 * verified against that root when it was refreshed.
 */
async function checkTufRoot(tuf: CosignSpec['tuf'], sources: TrustSources): Promise<void> {
  const hash = await hashTufRoot(tuf)
  if (hash === undefined) return
  const known = sources.tufRootHashes?.(tuf?.mirror) ?? []
  if (known.includes(hash)) return
  throw invalid(
    known.length === 0
      ? 'no TUF root of this mirror is in the config; run countersign trust'
      : 'the saved trusted root of this mirror was fetched with a different TUF root',
  )
}

/** SHA-256 hex of `tuf.root.data`, if the policy has that. */
export async function hashTufRoot(tuf: CosignSpec['tuf']): Promise<string | undefined> {
  const data = tuf?.root?.data
  if (data === undefined) return undefined
  const bytes = fromBase64(data.replace(/\s/g, ''))
  if (bytes === undefined) throw invalid('not base64')
  return toHex(await sha256(bytes))
}

/**
 * Placeholder for a root that an expression will supply, so the other settings can be validated.
 */
const EMPTY_ROOT = '{"mediaType":"application/vnd.dev.sigstore.trustedroot+json;version=0.1"}'

/** PEM, or base64 of it. */
function pemAt(path: Path, value: string | undefined): Promise<string | undefined> {
  return at(path, () => {
    if (value === undefined || value.includes('-----BEGIN ')) return value
    const bytes = fromBase64(value.replace(/\s/g, ''))
    const text = bytes === undefined ? '' : decoded(bytes)
    if (!text.includes('-----BEGIN ')) throw invalid('found neither PEM nor base64 of PEM')
    return text
  })
}

function decoded(bytes: Uint8Array): string {
  try {
    return fromUtf8(bytes)
  } catch {
    return ''
  }
}

/**
 * Runs `run` and turns its AdmissionError into a FieldDiagnostic at `path`, or at the field that
 * the error names: trust material is validated as a whole.
 */
async function at<T>(path: Path, run: () => T | Promise<T>): Promise<T> {
  try {
    return await run()
  } catch (thrown) {
    if (thrown instanceof FieldDiagnostic || !(thrown instanceof AdmissionError)) throw thrown
    const named = thrown instanceof TrustError ? TRUST_PATHS[thrown.field] : undefined
    throw new FieldDiagnostic(['cosign', ...(named ?? path)], thrown)
  }
}

const TRUST_PATHS: Readonly<Partial<Record<TrustField, Path>>> = {
  'trusted root': ['trustedRoot', 'value'],
  'ctlog.rekorPubKey': ['ctlog', 'rekorPubKey'],
  'ctlog.ctLogPubKey': ['ctlog', 'ctLogPubKey'],
  'ctlog.tsaCertChain': ['ctlog', 'tsaCertChain'],
  'keyless.roots': ['keyless', 'roots'],
  'certificate.cert': ['certificate', 'cert', 'value'],
  'certificate.certChain': ['certificate', 'certChain', 'value'],
}

function invalid(reason: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', reason)
}
