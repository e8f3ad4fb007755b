import type { Name } from '../x509/name.ts'
import type { SigningProfile } from './aws-signer.ts'

/** Any signer that chains to the trust store, subject attributes by dotted OID, or a signing profile. */
export type TrustedIdentity =
  | { any: true }
  | { any: false; subject: ReadonlyMap<string, string> }
  | { any: false; profile: SigningProfile }

export function listSigningProfiles(identities: readonly TrustedIdentity[]): SigningProfile[] {
  return identities.flatMap((identity) => ('profile' in identity ? [identity.profile] : []))
}

/** True when the subject has, exactly once each, all attributes that one of the identities names. */
export function isTrustedIdentity(subject: Name, identities: readonly TrustedIdentity[]): boolean {
  const attributes = subject.rdns.flat()
  return identities.some((identity) => {
    if (identity.any) return true
    if ('profile' in identity) return false
    return [...identity.subject].every(([type, value]) => {
      const found = attributes.filter((attribute) => attribute.type === type)
      return found.length === 1 && found[0]?.value === value
    })
  })
}
