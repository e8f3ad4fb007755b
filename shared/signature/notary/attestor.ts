import { sha256, toHex, utf8 } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import type { RevocationMode } from '../revocation/types.ts'
import type { NotaryAttestor } from '../types.ts'
import { printName } from '../x509/name.ts'
import { certificatesFromPem } from '../x509/pem.ts'
import { isOfAwsSigner } from './aws-signer.ts'
import { listSigningProfiles } from './identity.ts'
import { parseIdentities } from './parse-identities.ts'

/** The policy annotation that lists the trusted identities of each notary attestor. */
export const IDENTITIES_ANNOTATION = 'countersign.dev/notary-identities'

/** `attestors[].notary` of a policy. */
export interface NotaryAttestorFields {
  name: string
  /** PEM bundles. */
  certs: string
  tsaCerts?: string
  /** Every identity unless given. */
  trustedIdentities?: readonly string[]
  /** `skip` unless given. */
  revocation?: RevocationMode
}

/**
 * The attestor a policy's certificates describe, with its hash. The certificates are checked here,
 * when the policy loads or an expression has given them. Throws as `demandCertificates` and
 * `checkIdentities` do.
 */
export async function createNotaryAttestor(fields: NotaryAttestorFields): Promise<NotaryAttestor> {
  const { name, certs, tsaCerts, trustedIdentities, revocation = 'skip' } = fields
  demandCertificates(certs, 'certs')
  if (tsaCerts !== undefined) demandCertificates(tsaCerts, 'tsaCerts')
  checkIdentities(fields)
  const content = {
    kind: 'notary' as const,
    certs,
    ...(tsaCerts === undefined ? {} : { tsaCerts }),
    ...(trustedIdentities === undefined ? {} : { trustedIdentities }),
    ...(revocation === 'skip' ? {} : { revocation }),
  }
  // A fixed member order keeps the hash stable. It covers the revocation mode, because a verdict
  // under one mode does not hold under another.
  const { kind } = content
  const text = JSON.stringify({
    certs,
    kind,
    revocation,
    tsaCerts: tsaCerts ?? null,
    trustedIdentities,
  })
  return { ...content, name, hash: toHex(await sha256(utf8(text))) }
}

/** True if the identities are signing profiles of AWS Signer. Throws `POLICY_INVALID`. */
export function hasSigningProfiles({
  trustedIdentities = ['*'],
}: Pick<NotaryAttestorFields, 'trustedIdentities'>): boolean {
  return listSigningProfiles(parseIdentities(trustedIdentities)).length > 0
}

/**
 * Throws `POLICY_INVALID` unless signing profiles and AWS Signer's certificates come together and
 * alone. All AWS customers sign under those certificates, and under any other CA a signer can write
 * whichever profile they like into an envelope. `certs` is empty while an expression has to give it.
 */
export function checkIdentities(fields: NotaryAttestorFields): void {
  const { name, certs, tsaCerts, trustedIdentities = ['*'] } = fields
  const refuse = (message: string) => new AdmissionError('POLICY_INVALID', message)
  const profiles = listSigningProfiles(parseIdentities(trustedIdentities))
  const certificates = certs === '' ? [] : certificatesFromPem(certs)
  if (profiles.length === 0) {
    if (!certificates.some(isOfAwsSigner)) return
    throw refuse(
      `notary.certs: all AWS customers share AWS Signer's certificates: name your signing profile in the policy annotation ${IDENTITIES_ANNOTATION}, as "${name}: [arn:aws:signer:REGION:ACCOUNT:/signing-profiles/NAME]"`,
    )
  }
  if (profiles.length < trustedIdentities.length) {
    throw refuse(
      `${IDENTITIES_ANNOTATION}: signing profiles and subjects need different certificates: use an attestor for each`,
    )
  }
  const other = certificates.find((each) => !isOfAwsSigner(each))
  if (other !== undefined) {
    throw refuse(
      `notary.certs: ${printName(other.subject).slice(0, 200)} is not a certificate of AWS Signer, so it cannot vouch for a signing profile: move it to another attestor`,
    )
  }
  if (tsaCerts !== undefined) {
    throw refuse('notary.tsaCerts: AWS Signer attests the signing time itself: remove this field')
  }
}

/** Throws `KEY_INVALID` for what is not a PEM bundle of at least one certificate; `field` is for the message. */
export function demandCertificates(pem: string, field: string): void {
  if (certificatesFromPem(pem).length > 0) return
  throw new AdmissionError('KEY_INVALID', `notary.${field}: found no certificate in PEM`)
}
