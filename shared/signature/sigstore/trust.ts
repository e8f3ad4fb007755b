import { equal, fromBase64, sha256, utf8 } from '../../bytes.ts'
import { MAX_TSA_CERTIFICATES, MAX_TSA_INTERMEDIATES } from '../../limits/signature.ts'
import { importVerifyingKey } from '../keys/key.ts'
import { publicKeyFromPem } from '../keys/pem.ts'
import type { SigstoreTrust } from '../types.ts'
import { buildChain, type CertificatePool } from '../x509/build-chain.ts'
import type { Certificate } from '../x509/certificate.ts'
import { allows, getKey, isSelfIssued, whyNotAuthority } from '../x509/chain.ts'
import { CODE_SIGNING, TIME_STAMPING } from '../x509/leaf.ts'
import { certificatesFromPem } from '../x509/pem.ts'
import { withoutPolicyConstraints } from '../x509/policies.ts'
import { whyUnsupportedExtension, whyUnsupportedKey } from '../x509/support.ts'
import { ALWAYS, type Issuer } from './authority.ts'
import { TrustError, type TrustField } from './trust-error.ts'
import { loadTrustedRoots } from './trusted-root.ts'
import { createTimestampAuthority, type TimestampAuthority } from './tsa.ts'
import type { CertificateSigner, Thresholds, TransparencyLog, Trust } from './types.ts'

/** Certificates of a signer's chain in a policy: Kyverno's own bound. */
const MAX_POLICY_CHAIN_CERTIFICATES = 11

/**
 * Parses a policy's trust settings; this takes milliseconds, so cache the result. Each explicit key
 * or chain replaces that part of each trusted root. `thresholds` default as in `loadTrustedRoots`. A
 * log entry is required unless `ignoreTlog` is set; then the signing time is a timestamp's, or now.
 * Throws `CONFIG_INVALID` for missing or unreadable keys and certificates.
 */
export async function createTrust(
  trust: SigstoreTrust,
  thresholds: Partial<Thresholds> = {},
): Promise<readonly Trust[]> {
  const roots = trust.root ? await loadTrustedRoots(utf8(trust.root), thresholds) : [EMPTY_TRUST]
  return Promise.all(roots.map((root) => applySettings(root, trust, thresholds)))
}

async function applySettings(
  root: Trust,
  trust: SigstoreTrust,
  thresholds: Partial<Thresholds>,
): Promise<Trust> {
  const { root: json, roots, rekorPubKey, ctLogPubKey, tsaCertChain } = trust
  const { ignoreTlog = false, ignoreSct = false } = trust
  if (!json && !rekorPubKey && !ignoreTlog) {
    throw new TrustError('ctlog', 'set a trusted root or a transparency log key, or ignore the log')
  }
  if (json && !rekorPubKey && !ignoreTlog && !tsaCertChain && !root.thresholds.times) {
    throw new TrustError('trusted root', 'has neither a transparency log nor a timestamp authority')
  }
  if (!json && roots && !ctLogPubKey && !ignoreSct) {
    const found = 'set a trusted root or a certificate log key, or ignore the log'
    throw new TrustError('keyless.roots', found)
  }
  const expected = {
    logs: rekorPubKey ? 1 : root.thresholds.logs,
    times: rekorPubKey || tsaCertChain ? 1 : root.thresholds.times,
    certificateLogs: ctLogPubKey ? 1 : root.thresholds.certificateLogs,
    ...(ignoreTlog ? { logs: 0, times: 0 } : {}),
    ...(ignoreSct ? { certificateLogs: 0 } : {}),
    ...thresholds,
  }
  const own = roots ? await rootsOf(roots) : undefined
  return {
    logs: ignoreTlog
      ? []
      : rekorPubKey
        ? [await logOf('ctlog.rekorPubKey', rekorPubKey)]
        : root.logs,
    issuers: own ?? root.issuers,
    authorities: own ?? root.authorities,
    certificateLogs: ignoreSct
      ? []
      : ctLogPubKey
        ? [await logOf('ctlog.ctLogPubKey', ctLogPubKey)]
        : root.certificateLogs,
    timestampAuthorities: tsaCertChain ? [await tsaOf(tsaCertChain)] : root.timestampAuthorities,
    thresholds: expected,
  }
}

const EMPTY_TRUST: Trust = {
  logs: [],
  issuers: [],
  authorities: [],
  certificateLogs: [],
  timestampAuthorities: [],
  thresholds: { logs: 0, times: 0, certificateLogs: 0 },
}

/**
 * Parses Kyverno's `cosign.certificate`: a certificate, a certificate with its chain, or a chain
 * alone, in which case signatures carry the certificate. The anchors are the chain's self-issued
 * certificates, or else its last one. Throws `CONFIG_INVALID` when certificates are missing,
 * unreadable or do not chain.
 */
export async function createCertificateSigner({
  certificate,
  chain,
}: {
  certificate?: string
  chain?: string
}): Promise<CertificateSigner> {
  const [leaf] = certificate ? readPem('certificate.cert', decodedPem(certificate)) : []
  const all = chain ? readPem('certificate.certChain', decodedPem(chain)) : []
  if (all.length > MAX_POLICY_CHAIN_CERTIFICATES) {
    const reason = `certificate chain too long (${all.length}), maximum allowed is ${MAX_POLICY_CHAIN_CERTIFICATES}`
    throw new TrustError('certificate.certChain', reason)
  }
  if (leaf === undefined && all.length === 0) throw new TrustError('certificate', 'no certificate')
  // A chain may begin with the certificate itself.
  const above = all.filter((each) => leaf === undefined || !equal(each.der, leaf.der))
  const roots = above.filter(isSelfIssued)
  const anchors = roots.length > 0 ? roots : above.slice(-1)
  if (all.length > 0 && anchors.length === 0) {
    throw new TrustError('certificate.certChain', 'no CA certificate')
  }
  const intermediates = above.filter((each) => !anchors.includes(each))
  const signer = { anchors, intermediates }
  return leaf === undefined ? signer : { ...signer, ...(await pin(leaf, signer)) }
}

/** The PEM text, decoded first if it is base64, which Kyverno accepts too. */
function decodedPem(text: string): string {
  const bytes = text.includes('-----') ? undefined : fromBase64(text.replace(/\s/g, ''))
  return bytes === undefined ? text : new TextDecoder().decode(bytes)
}

async function pin(
  leaf: Certificate,
  pool: Pick<CertificateSigner, 'anchors' | 'intermediates'>,
): Promise<Pick<CertificateSigner, 'leaf' | 'chain'>> {
  await getKey(leaf.spki).catch((cause) => {
    throw asInvalid('certificate.cert', cause)
  })
  if (pool.anchors.length === 0) return { leaf }
  const rules = { ...pool, purpose: CODE_SIGNING }
  const built = await buildChain(leaf, rules)
  if (built.status === 'found') return { leaf, chain: built.chain }
  const error = await whyNotLoadable(leaf, rules, 'a certificate that does not chain to certChain')
  if (error !== undefined) throw new TrustError('certificate.cert', error)
  return { leaf }
}

/**
 * Why a policy with this pinned certificate must not load. Earlier releases loaded one whose chain
 * fails only by policy constraints or by an extension of the leaf, so `lint` warns of those instead.
 */
async function whyNotLoadable(
  leaf: Certificate,
  pool: CertificatePool,
  unchained: string,
): Promise<string | undefined> {
  const built = await buildChain(
    { ...withoutPolicyConstraints(leaf), unhandled: [] },
    { ...pool, intermediates: pool.intermediates.map(withoutPolicyConstraints) },
  )
  if (built.status === 'found') return undefined
  return built.status === 'unchained' ? unchained : built.reason
}

// --- overrides of the trusted root

async function rootsOf(pem: string): Promise<readonly Issuer[]> {
  const certificates = readPem('keyless.roots', pem)
  for (const each of certificates) {
    if (whyNotAuthority(each, 0) !== undefined || !allows(each, CODE_SIGNING)) {
      throw new TrustError('keyless.roots', 'a certificate that is not a CA for code signing')
    }
    const unsupported = (await whyUnsupportedKey(each)) ?? whyUnsupportedExtension(each)
    if (unsupported !== undefined) throw new TrustError('keyless.roots', unsupported)
  }
  return certificates.map((each) => ({ chain: [each], ...ALWAYS }))
}

/** A transparency log or CT log configured by its key alone. */
async function logOf(field: TrustField, pem: string): Promise<TransparencyLog> {
  try {
    const spki = publicKeyFromPem(pem)
    const id = await sha256(spki)
    const key = await importVerifyingKey(spki)
    return { id, hint: id.subarray(0, 4), name: undefined, spki, key, ...ALWAYS }
  } catch (cause) {
    throw asInvalid(field, cause)
  }
}

/** The TSA of `ctlog.tsaCertChain`. The limits and messages are Kyverno's. */
async function tsaOf(pem: string): Promise<TimestampAuthority> {
  const field = 'ctlog.tsaCertChain'
  // Counted before anything is parsed.
  const count = pem.split('-----BEGIN CERTIFICATE-----').length - 1
  if (count > MAX_TSA_CERTIFICATES) {
    const reason = `TSA certificate chain contains too many certificates (${count}), maximum allowed is ${MAX_TSA_CERTIFICATES}`
    throw new TrustError(field, reason)
  }
  const certificates = readPem(field, pem)
  const isAuthority = ({ basicConstraints }: Certificate) => basicConstraints?.ca === true
  const [leaf, ...more] = certificates.filter((each) => !isAuthority(each))
  if (more.length > 0) {
    throw new TrustError(field, 'certificate chain must contain at most one TSA certificate')
  }
  const authorities = certificates.filter(isAuthority)
  const anchors = authorities.filter(isSelfIssued)
  const intermediates = authorities.filter((each) => !isSelfIssued(each))
  if (intermediates.length > MAX_TSA_INTERMEDIATES) {
    const reason = `TSA certificate chain contains too many intermediate certificates (${intermediates.length}), maximum allowed is ${MAX_TSA_INTERMEDIATES}`
    throw new TrustError(field, reason)
  }
  if (anchors.length === 0) throw new TrustError(field, 'no root certificate')
  const parts = { leaf, intermediates, anchors, ...ALWAYS }
  const unchained = 'its certificates do not form a chain'
  const authority = await createTimestampAuthority(parts)
  if (authority === undefined) throw new TrustError(field, unchained)
  if (leaf !== undefined && authority.chain === undefined) {
    const error = await whyNotLoadable(leaf, { ...parts, purpose: TIME_STAMPING }, unchained)
    if (error !== undefined) throw new TrustError(field, error)
  }
  return authority
}

function readPem(field: TrustField, pem: string): readonly Certificate[] {
  try {
    const certificates = certificatesFromPem(pem)
    if (certificates.length > 0) return certificates
  } catch (cause) {
    throw asInvalid(field, cause)
  }
  throw new TrustError(field, 'no certificate')
}

function asInvalid(field: TrustField, cause: unknown): TrustError {
  const reason = cause instanceof Error ? cause.message : 'not readable'
  return new TrustError(field, reason, cause)
}
