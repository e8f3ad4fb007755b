import { Tagged } from 'cborg'
import { type Bytes, fromBase64, fromBase64Url, sha256, toHex, utf8 } from '../../bytes.ts'
import { fieldAt, stringAt, stringsAt } from '../../json/fields.ts'
import type { JsonValue } from '../../json.ts'
import type { Claim } from '../unsupported.ts'
import { digestHex, readJson, unlessMalformed } from '../untrusted.ts'
import { parseCertificate } from '../x509/certificate.ts'
import { findSigningProfile, PROFILE_VERSION } from './aws-signer.ts'
import { type CborValue, decodeCbor } from './cbor.ts'
import { LABEL } from './cose.ts'
import { isTrustedIdentity, listSigningProfiles } from './identity.ts'
import { parseObject } from './json.ts'
import type { NotaryPolicy } from './types.ts'

// These lenient parsers read signatures that the strict ones have refused, to find out who may have
// signed them. That is safe because a claim can make a verdict inconclusive, but never verified.

/** Every signature's manifest must list the SHA-256 of its certificates in this annotation. */
const THUMBPRINTS_ANNOTATION = 'io.cncf.notary.x509chain.thumbprint#S256'

/** What a Notary signature says about its signer and its artifact. None of it is verified. */
export interface NotaryClaim extends Claim {
  payload?: Bytes | undefined
  /** The version of a signing profile of AWS Signer. */
  profileVersionArn?: string | undefined
}

/** The certificates that a signature's manifest names. */
export function readThumbprints(manifest: JsonValue): string[] {
  const text = stringAt(manifest, 'annotations', THUMBPRINTS_ANNOTATION)
  return stringsAt(unlessMalformed(() => readJson(utf8(text))))
}

/** Reads the claim of a JWS or COSE envelope. Any other input gives an empty claim. */
export function readEnvelopeClaim(envelope: Bytes): NotaryClaim {
  return (
    unlessMalformed(() => readJwsClaim(envelope)) ??
    unlessMalformed(() => readCoseClaim(envelope)) ?? { certificates: [] }
  )
}

function readJwsClaim(bytes: Bytes): NotaryClaim {
  const envelope = parseObject(bytes, 'JWS')
  const header = fromBase64Url(stringAt(envelope, 'protected'))
  const signed = header && unlessMalformed(() => parseObject(header, 'protected header'))
  const profile = fieldAt(signed, PROFILE_VERSION)
  return {
    certificates: stringsAt(envelope, 'header', 'x5c').flatMap((each) => fromBase64(each) ?? []),
    payload: fromBase64Url(stringAt(envelope, 'payload')),
    profileVersionArn: typeof profile === 'string' ? profile : undefined,
  }
}

function readCoseClaim(bytes: Bytes): NotaryClaim {
  const decoded = decodeCbor(bytes)
  const [header, unsigned, payload] = toList(decoded instanceof Tagged ? decoded.value : decoded)
  const signed = isBytes(header) ? unlessMalformed(() => decodeCbor(header)) : undefined
  const get = (label: number | string): CborValue | undefined =>
    [unsigned, signed].map((each) => each instanceof Map && each.get(label)).find(Boolean)
  const profile = get(PROFILE_VERSION)
  return {
    certificates: toList(get(LABEL.certificates)).filter(isBytes),
    payload: isBytes(payload) ? payload : undefined,
    profileVersionArn: typeof profile === 'string' ? profile : undefined,
  }
}

function toList(value: CborValue | undefined): readonly (CborValue | undefined)[] {
  return Array.isArray(value) ? value : [value]
}

const isBytes = (value: CborValue | undefined): value is Bytes => value instanceof Uint8Array

/**
 * True if a signature that cannot be verified could be a trusted one of this digest: it names a
 * certificate of the trust store, and nothing in it names another signer or artifact.
 */
export async function couldBeTrusted(
  claim: NotaryClaim,
  policy: Pick<NotaryPolicy, 'trustStores' | 'trustedIdentities'>,
  digest: string,
): Promise<boolean> {
  const { certificates, thumbprints = [], payload } = claim
  if (payload?.length && !new TextDecoder().decode(payload).includes(digestHex(digest)))
    return false
  const { ca, signingAuthority } = policy.trustStores
  const trusted = await listThumbprints([...ca, ...signingAuthority].map(({ der }) => der))
  const named = certificates.length > 0 ? await listThumbprints(certificates) : thumbprints
  return named.some((each) => trusted.includes(each)) && !namesOtherSigner(claim, policy)
}

function listThumbprints(certificates: readonly Bytes[]): Promise<string[]> {
  return Promise.all(certificates.map(async (der) => toHex(await sha256(der))))
}

function namesOtherSigner(
  { certificates: [der], profileVersionArn }: NotaryClaim,
  { trustedIdentities }: Pick<NotaryPolicy, 'trustedIdentities'>,
): boolean {
  const profiles = listSigningProfiles(trustedIdentities)
  if (profiles.length > 0) {
    return profileVersionArn !== undefined && !findSigningProfile({ profileVersionArn }, profiles)
  }
  const leaf = der && unlessMalformed(() => parseCertificate(der))
  return leaf !== undefined && !isTrustedIdentity(leaf.subject, trustedIdentities)
}
