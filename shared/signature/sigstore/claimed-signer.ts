import { type Bytes, equal, fromHex, toBase64 } from '../../bytes.ts'
import type { VerifyingKey } from '../keys/key.ts'
import { findMismatch } from '../keys/mismatch.ts'
import type { Claim } from '../unsupported.ts'
import { unlessMalformed } from '../untrusted.ts'
import { type Certificate, parseCertificate } from '../x509/certificate.ts'
import { getKey } from '../x509/chain.ts'
import { readNames } from '../x509/published.ts'
import { unlessUnsupportedKey } from './authority.ts'
import { readIdentity } from './fulcio.ts'
import type { SigstoreSigner, Trust } from './types.ts'

/**
 * True if a signature that cannot be verified could be the signer's: it is by the signer's key, or
 * its certificate names the signer's identity or CA.
 */
export async function couldBeSignedBy(
  claim: Claim,
  signer: SigstoreSigner,
  roots: readonly Trust[],
): Promise<boolean> {
  if ('key' in signer) return couldBeByKey(claim, signer.key)
  const pinned = 'certificate' in signer ? signer.certificate.leaf : undefined
  if (pinned !== undefined) return couldBeByKey(claim, await getKey(pinned.spki))
  const leaf = readLeaf(claim)
  const key = leaf && (await unlessUnsupportedKey(getKey(leaf.spki)))
  if (key !== undefined && !(await couldBeByKey(claim, key))) return false
  if ('certificate' in signer) {
    const { anchors, intermediates } = signer.certificate
    return namesAuthority(claim.certificates, [...anchors, ...intermediates])
  }
  if (leaf !== undefined)
    return unlessMalformed(() => signer.identity(readIdentity(leaf)).isMatch) ?? false
  // The identity in a certificate that cannot be parsed may be anybody's.
  const authorities = roots.flatMap((root) => root.authorities.flatMap(({ chain }) => chain))
  return namesAuthority(claim.certificates, authorities)
}

/**
 * True if the claim could be by this key. If the signed bytes are known, the signature is checked.
 * Otherwise it is enough that the certificate or the key hint names the key.
 */
export async function couldBeByKey(claim: Claim, key: VerifyingKey): Promise<boolean> {
  const { signed, keyHint } = claim
  if (signed !== undefined) {
    const verified = await key.verify(signed.message, signed.signature)
    return (verified ?? (await findMismatch(key, signed, undefined))) !== undefined
  }
  const leaf = readLeaf(claim)
  if (leaf !== undefined) return equal(leaf.spki, key.spki)
  return keyHint === toBase64(fromHex(key.fingerprint) ?? new Uint8Array())
}

function readLeaf({ certificates: [der] }: Claim): Certificate | undefined {
  return der && unlessMalformed(() => parseCertificate(der))
}

/** True if the names of the issuers lead from the first certificate to one of the authorities. */
function namesAuthority(chain: readonly Bytes[], authorities: readonly Certificate[]): boolean {
  const [leaf, ...others] = chain.map(readNames)
  const path = leaf === undefined ? [] : [leaf]
  for (const { issuer } of path) {
    if (authorities.some(({ subject }) => equal(subject.der, issuer))) return true
    for (const each of others)
      if (each !== undefined && equal(each.subject, issuer) && !path.includes(each)) path.push(each)
  }
  return false
}
