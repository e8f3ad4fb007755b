import type { AttestorSnapshot, Named } from '#shared/deployment/snapshot/attestor.ts'
import type { PolicySnapshot } from '#shared/deployment/snapshot/policy.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { type Difference, loosening, tightening, unclassified, without } from './difference.ts'
import { compareSettings, type Rules } from './settings.ts'

const RULES: Rules = {
  'insecureIgnoreTlog true': 'a signature needs no entry in a transparency log',
  'insecureIgnoreSCT true': 'a certificate needs no proof that it was logged',
  'allVersions true': 'every enabled version of the key is trusted',
  'predicateTypes gains': 'such an attestation counts as a signature',
}

const getHash = ({ hash }: Named) => hash

/** Compares whom two versions of a policy trust, or block. */
export function compareAttestors(
  subject: string,
  before: PolicySnapshot,
  after: PolicySnapshot,
  { moreNeverHurts, attestations }: CompiledPolicy,
): Difference[] {
  const names = new Set([...before.attestors, ...after.attestors].map(({ name }) => name))
  return [...names].flatMap((name) => {
    const [old, next] = [before, after].map(({ attestors }) =>
      attestors.find((each) => each.name === name),
    )
    const about = `${subject}, attestor ${name}`
    const [was, is] = [old?.signers ?? [], next?.signers ?? []]
    const added = without(is, was, getHash).map(({ text }) =>
      next?.isBlocked
        ? unclassified(`${about}: also blocks what is signed by ${text}`)
        : loosening(`${about}: trusts a new signer, ${text}`),
    )
    // Without a signer, an older attestation may be the newest, and `all` may have less to check.
    const isOnlyStricter = moreNeverHurts && attestations.length === 0 && next !== undefined
    const removed = without(was, is, getHash).map(({ text }) => {
      if (old?.isBlocked) return loosening(`${about}: stops blocking what is signed by ${text}`)
      return isOnlyStricter ? tightening('other') : unclassified(`${about}: drops ${text}`)
    })
    const edited = old && next ? compareSettings(about, old.settings, next.settings, RULES) : []
    return [...added, ...removed, ...edited]
  })
}

export function nameSigners(attestors: readonly AttestorSnapshot[]): string {
  const trusted = attestors.filter(({ isBlocked }) => !isBlocked)
  return trusted.flatMap(({ signers }) => signers.map(({ text }) => text)).join('; ')
}
