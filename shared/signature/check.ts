import type { Cache } from '../cache.ts'
import { AdmissionError, toAdmissionError } from '../errors.ts'
import { startEarly } from '../lazy.ts'
import type { SignedContent } from './content.ts'
import { importVerifyingKey, type SignatureAlgorithm, type VerifyingKey } from './keys/key.ts'
import type { KmsKeys } from './keys/kms.ts'
import type { ChosenKey, Signed } from './keys/kms-service.ts'
import { findMismatch } from './keys/mismatch.ts'
import { publicKeyFromPem } from './keys/pem.ts'
import type { SignatureVerdict } from './layouts/examine.ts'
import type { SignerAndTrust } from './sigstore/attestor.ts'
import type { SigstoreSigner } from './sigstore/types.ts'
import type { CheckStep, CosignAttestor, CosignKeyAttestor } from './types.ts'
import { type Claim, toUnsupportedError } from './unsupported.ts'
import { isUnverifiable, quote } from './untrusted.ts'

export interface SignatureCheck {
  /** Verifies one signature against an attestor. Never rejects. */
  (content: SignedContent): Promise<SignatureVerdict>
  /** Starts to fetch the key. */
  prepare(): void
  /**
   * True if a signature in an unsupported form could be the attestor's. Throws if the attestor's
   * key cannot be fetched.
   */
  fitsAttestor(claim: Claim): Promise<boolean>
}

/** A verdict under a public key. On success it has the algorithm, which KMS needs to confirm it. */
type KeyVerdict =
  | (SignatureVerdict & { kind: 'verified'; algorithm: SignatureAlgorithm })
  | (SignatureVerdict & { kind: 'rejected' | 'inconclusive' })

/** Where keys and trust come from. */
export interface KeySources {
  keys: Cache<VerifyingKey>
  /** By the hash of the attestor. */
  trusts: Cache<SignerAndTrust>
  /** Epoch milliseconds. */
  now: () => number
  kms: KmsKeys
  signal: AbortSignal
}

/**
 * The check for one cosign attestor in one request: the signer, the Sigstore evidence, then the
 * signed annotations.
 */
export function createSignatureCheck(
  attestor: CosignAttestor,
  sources: KeySources,
): SignatureCheck {
  let choose: ChooseKey | undefined
  const getKey = (of: CosignKeyAttestor) => (choose ??= prepareKey(of, sources))
  const check = async (content: SignedContent): Promise<SignatureVerdict> => {
    try {
      const result = await (attestor.kind === 'cosign-key'
        ? checkByKey(content, attestor, getKey(attestor), sources)
        : checkBySigstore(content, attestor, undefined, sources))
      if (result.kind === 'verified') return checkAnnotations(result, content, attestor)
      if (result.kind === 'rejected' || !isUnverifiable(result.error)) return result
      // With an annotation that differs, the signature would not count even if it could be verified.
      const steps = result.steps?.filter(({ passed }) => passed) ?? []
      const annotated = checkAnnotations({ ...result, steps }, content, attestor)
      return annotated.kind === 'rejected' ? annotated : { ...result, isPartial: true }
    } catch (thrown) {
      const part = attestor.kind === 'cosign-key' ? 'key of attestor' : 'attestor'
      const error = toAdmissionError(thrown, `${part} ${attestor.name}`)
      return { kind: 'inconclusive', error }
    }
  }
  const prepare = () => {
    if (attestor.kind === 'cosign-key') getKey(attestor)
  }
  const fitsAttestor = async (claim: Claim) => {
    const { couldBeByKey, couldBeSignedBy } = await import('./sigstore/claimed-signer.ts')
    if (attestor.kind !== 'cosign-key') {
      const { signer, trust } = await cachedSignerAndTrust(attestor, sources.trusts)
      return signer !== undefined && couldBeSignedBy(claim, signer, trust)
    }
    const { key, untried, outage } = await getKey(attestor)(claim.signed ?? NOTHING_SIGNED)
    if (await couldBeByKey(claim, key)) return true
    if (untried ?? outage) throw untried ?? outage
    return false
  }
  return Object.assign(check, { prepare, fitsAttestor })
}

/**
 * A placeholder for a claim without signed bytes. It verifies under no version of a key, so the
 * newest version is chosen.
 */
const NOTHING_SIGNED = { message: new Uint8Array(), signature: new Uint8Array() }

/**
 * Cheapest first: the signature, then transparency log and timestamps, then confirmation by KMS.
 */
async function checkByKey(
  content: SignedContent,
  attestor: CosignKeyAttestor,
  choose: ChooseKey,
  sources: KeySources,
): Promise<SignatureVerdict> {
  const { key: source, hashAlgorithm, trust } = attestor
  const signed = { message: content.message, signature: content.signature, hashAlgorithm }
  const chosen = await choose(signed)
  const { key, version, untried, outage } = chosen
  if (untried !== undefined) return { kind: 'inconclusive', error: untried, isPartial: true }
  const byKey = await checkWith(chosen, signed)
  if (byKey.kind !== 'verified')
    return outage ? { kind: 'inconclusive', error: outage, isPartial: true } : byKey
  const named = attestor.allVersions && version ? `version ${version.name}, ` : ''
  const signer = 'kms' in source ? `${source.kms} (${named}${byKey.signer})` : byKey.signer
  const required = { key, ...(hashAlgorithm === undefined ? {} : { hashAlgorithm }) }
  const result: SignatureVerdict =
    trust === undefined ? byKey : await checkBySigstore(content, attestor, required, sources)
  if (result.kind !== 'verified') return result
  try {
    if (await chosen.confirm({ ...content, algorithm: byKey.algorithm })) {
      return { ...result, signer, keyVersion: version, identity: { signer } }
    }
  } catch (thrown) {
    if (!attestor.allVersions) throw thrown
    // This version may just have been disabled, while another one has signed the image too.
    return { kind: 'inconclusive', error: toAdmissionError(thrown, signer), isPartial: true }
  }
  return failed(result, 'kms', 'KMS reports that the signature does not match this key')
}

type ChooseKey = (signed: Signed) => Promise<ChosenKey>

function prepareKey(
  { key, hash, allVersions }: CosignKeyAttestor,
  { keys, kms, signal }: KeySources,
): ChooseKey {
  if ('data' in key)
    return async () => ({ key: await importOnce(keys, hash, key.data), confirm: async () => true })
  if (!allVersions) {
    const chosen = startEarly(kms.chooseKey(key.kms, signal))
    return () => chosen
  }
  const listed = startEarly(kms.loadVersions(key.kms, signal))
  return (signed) => listed.then(() => kms.chooseVersion(key.kms, signed, signal))
}

/** The Sigstore verifier is loaded on first use. */
async function checkBySigstore(
  content: SignedContent,
  attestor: CosignAttestor,
  key: Omit<SigstoreSigner & { key: VerifyingKey }, 'spki'> | undefined,
  { trusts, now }: KeySources,
): Promise<SignatureVerdict> {
  const { checkSigstore } = await import('./sigstore/attestor.ts')
  const { trust, ...known } = await cachedSignerAndTrust(attestor, trusts)
  const signer = key === undefined ? known.signer : { ...key, spki: key.key.spki }
  if (signer === undefined) throw new TypeError('an attestor without a signer')
  const steps: CheckStep[] = []
  const verdict = await checkSigstore(content, signer, trust, now(), (step) => steps.push(step))
  switch (verdict.status) {
    case 'verified':
      return {
        kind: 'verified',
        signer: verdict.signer,
        identity: verdict.identity ?? { signer: verdict.signer },
        witnessedAt: verdict.witnessedAt,
        detail: VERIFIED_DETAIL[attestor.kind],
        steps,
      }
    case 'rejected':
      return { kind: 'rejected', detail: verdict.reason, identity: verdict.identity, steps }
    case 'inconclusive':
      return { kind: 'inconclusive', error: verdict.error, steps }
  }
}

const VERIFIED_DETAIL: Readonly<Record<CosignAttestor['kind'], string>> = {
  'cosign-key': 'signature and logs verify',
  'cosign-keyless': 'signature, identity and logs verify',
  'cosign-certificate': 'signature and certificate verify',
}

/** A rejection that keeps the steps passed so far. */
function failed(
  { steps = [], identity }: SignatureVerdict,
  check: string,
  detail: string,
): SignatureVerdict {
  return { kind: 'rejected', detail, identity, steps: [...steps, { check, passed: false, detail }] }
}

async function cachedSignerAndTrust(
  attestor: CosignAttestor,
  trusts: Cache<SignerAndTrust>,
): Promise<SignerAndTrust> {
  const known = trusts.get(attestor.hash, 0)
  if (known !== undefined) return known
  const { loadSignerAndTrust } = await import('./sigstore/attestor.ts')
  // Attestors with the same trust settings share the parsed trust.
  const shared = JSON.stringify(attestor.trust ?? null)
  const loaded = await loadSignerAndTrust(attestor, trusts.get(shared, 0)?.trust).catch(
    couldNotLoad,
  )
  const { trust } = loaded
  trusts.set(shared, { trust }, Number.POSITIVE_INFINITY)
  trusts.set(attestor.hash, loaded, Number.POSITIVE_INFINITY)
  return loaded
}

/** The attestor was validated when its policy loaded, so a failure now is the runtime's. */
function couldNotLoad(cause: unknown): never {
  const reason = cause instanceof Error ? cause.message : String(cause)
  const message = `signatures of this kind cannot be verified here: ${reason}`
  throw new AdmissionError('INTERNAL', message, { cause })
}

/** Compares signed annotations only: anyone with push access can change those of a layer. */
function checkAnnotations(
  result: SignatureVerdict,
  { annotations = {} }: SignedContent,
  attestor: CosignAttestor,
): SignatureVerdict {
  const required = Object.entries(attestor.annotations ?? {})
  for (const [name, expected] of required) {
    const found = Object.hasOwn(annotations, name) ? annotations[name] : undefined
    if (found === expected) continue
    const what = `signed annotation ${JSON.stringify(name)}`
    return failed(result, 'annotations', `${what} is ${quote(found)}, expected ${quote(expected)}`)
  }
  if (required.length === 0) return result
  const detail = `signed with ${required.map(([name]) => name).join(', ')}`
  const passed = { check: 'annotations', passed: true, detail }
  return { ...result, steps: [...(result.steps ?? []), passed] }
}

async function checkWith({ key, explain }: ChosenKey, signed: Signed): Promise<KeyVerdict> {
  const { message, signature, hashAlgorithm } = signed
  const algorithm = await key.verify(message, signature, hashAlgorithm)
  const step = (passed: boolean, detail: string) => [{ check: 'signature', passed, detail }]
  if (algorithm === undefined) {
    const mismatch = await findMismatch(key, signed, hashAlgorithm)
    const why = mismatch?.reason ?? (await explain?.(signed))
    const detail = why ?? `signature does not match this ${key.name} key`
    const steps = step(false, detail)
    if (!mismatch?.isUnsupported) return { kind: 'rejected', detail, steps }
    return { kind: 'inconclusive', error: toUnsupportedError(detail, mismatch.advice), steps }
  }
  const detail = `signature verifies (${describeAlgorithm(algorithm)})`
  const signer = `${key.name} key sha256:${key.fingerprint}`
  return { kind: 'verified', algorithm, signer, detail, steps: step(true, detail) }
}

/** Imports a key once per instance: finding and parsing it costs more than verifying. */
async function importOnce(
  keys: Cache<VerifyingKey>,
  hash: string,
  pem: string,
): Promise<VerifyingKey> {
  const known = keys.get(hash, 0)
  if (known !== undefined) return known
  const key = await importVerifyingKey(publicKeyFromPem(pem))
  keys.set(hash, key, Number.POSITIVE_INFINITY)
  return key
}

function describeAlgorithm({ scheme, hash }: SignatureAlgorithm): string {
  return hash === undefined ? scheme : `${scheme}, ${hash}`
}
