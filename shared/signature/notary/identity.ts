import type { Name } from '../x509/name.ts'

/** Required subject attributes by dotted OID, or any signer that chains to the trust store. */
export type TrustedIdentity = { any: true } | { any: false; subject: ReadonlyMap<string, string> }

/** True when the subject has, exactly once each, all attributes that one of the identities names. */
export function isTrustedIdentity(subject: Name, identities: readonly TrustedIdentity[]): boolean {
  const attributes = subject.rdns.flat()
  return identities.some((identity) => {
    if (identity.any) return true
    return [...identity.subject].every(([type, value]) => {
      const found = attributes.filter((attribute) => attribute.type === type)
      return found.length === 1 && found[0]?.value === value
    })
  })
}
