import { parseIdentities } from '#shared/signature/notary/parse-identities.ts'
import type { NotaryPolicy, NotaryVerification } from '#shared/signature/notary/types.ts'
import { verifyNotary } from '#shared/signature/notary/verify.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import { ARTIFACT, type EnvelopeOptions, mintEnvelope } from '#test/fakes/notary.ts'
import { type Minted, mint, mintIntermediate, mintRoot, VALID } from '#test/fakes/pki.ts'
import { mintToken, mintTsa } from '#test/fakes/tsa.ts'

export const NOW = Date.parse('2026-06-01T00:00:00Z')
export const AFTER = VALID[1].getTime() + 86_400_000

export const root = mintRoot()
export const intermediate = mintIntermediate(root)
export const leaf = mint({ issuer: intermediate })
export const CHAIN = [leaf, intermediate, root]
export const tsa = mintTsa()

const read = ({ der }: Minted) => parseCertificate(der)

export interface Rules {
  level?: NotaryPolicy['level']
  ca?: readonly Minted[]
  authority?: readonly Minted[]
  tsa?: readonly Minted[]
  identities?: readonly string[]
  verifyTimestamp?: 'always' | 'afterCertExpiry'
  revocation?: NotaryPolicy['revocation']
}

export function policyOf(rules: Rules = {}): NotaryPolicy {
  const { ca = [root], authority = [], verifyTimestamp } = rules
  return {
    level: rules.level ?? 'strict',
    trustStores: {
      ca: ca.map(read),
      signingAuthority: authority.map(read),
      ...(rules.tsa && { tsa: rules.tsa.map(read) }),
    },
    trustedIdentities: parseIdentities(rules.identities ?? ['*']),
    ...(verifyTimestamp && { verifyTimestamp }),
    revocation: rules.revocation ?? { mode: 'skip' },
  }
}

export async function verify(
  options: Partial<EnvelopeOptions> = {},
  rules: Rules = {},
  now = NOW,
  artifact = ARTIFACT,
): Promise<NotaryVerification> {
  const minted = mintEnvelope({ format: 'JWS', chain: CHAIN, ...options })
  return verifyNotary({ ...minted, artifact }, policyOf(rules), now)
}

/** The verdict in one line. */
export function verdict(found: NotaryVerification): string {
  switch (found.status) {
    case 'rejected':
      return `rejected: ${found.reason}`
    case 'inconclusive':
      return `inconclusive: ${found.error.code}: ${found.error.message}`
    default:
      return found.status
  }
}

export const stamped =
  (options: Partial<Parameters<typeof mintToken>[0]> = {}) =>
  (message: Uint8Array) =>
    mintToken({ message, chain: tsa.chain, ...options })
