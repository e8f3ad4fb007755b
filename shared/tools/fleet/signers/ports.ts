import type { Live } from '../../../engine/host-calls/types.ts'
import type { RegistrySession } from '../../../registry/types.ts'
import type { VerificationContext } from '../../../signature/types.ts'
import { AUDIT_SCOPE } from '../audit/tags.ts'
import type { KnownAttestor } from './select-attestors.ts'
import type { ProjectTrust } from './trust.ts'

export interface ExaminePorts {
  live: Live
  trust: ProjectTrust
  /** Epoch milliseconds. */
  now: () => number
  signal: AbortSignal
}

/**
 * Returns the context for verifying with an attestor. If the attestor keeps signatures in a
 * separate repository, the credentials of its policy are used.
 */
export function toContext(
  { attestor, credentials }: KnownAttestor,
  session: RegistrySession,
  { signal }: ExaminePorts,
): VerificationContext {
  const hasRepository = attestor.kind !== 'notary' && attestor.source?.repository !== undefined
  const registry = hasRepository && credentials ? session.withCredentials(credentials) : session
  return { cluster: AUDIT_SCOPE, registry, signal, thorough: true }
}
