import type { Host } from '../../cel/types.ts'
import { AttestorValue } from '../../policy/image-library.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { requiresSignature } from '../../policy/requires-signature.ts'

const NO_LOOKUPS: Host = () => ({ kind: 'error', message: 'not looked up' })

/**
 * True if an image that the policy matches could not pass it without a signature. It asks no
 * registry and no cluster, and is false where only they could tell. Exceptions play no part.
 */
export function needsSignature(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
): boolean {
  const { required, attestors } = prepared.policy
  if (required) return true
  // It does not matter here which key an attestor has, so one from a ConfigMap need not be read.
  const byName = Object.fromEntries(attestors.map(({ name }) => [name, new AttestorValue(name)]))
  return requiresSignature({ ...prepared, attestors: () => byName }, view, image, NO_LOOKUPS)
}
