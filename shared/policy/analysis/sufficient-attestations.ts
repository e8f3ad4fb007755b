import { toPodCreation } from '../../admission/creation.ts'
import type { Attestation } from '../../signature/types.ts'
import { AttestorValue } from '../image-library.ts'
import { loadRuntime, preparePolicy } from '../prepare.ts'
import { createView } from '../request-view.ts'
import { hasVerifiedSigner } from '../required-signatures.ts'
import type { CompiledPolicy } from '../types.ts'
import { findCalls } from './evidence.ts'
import { isBlocked } from './signature-counts.ts'

const IMAGE = 'registry.example.com/image:1'

/** Lists the attestations that the policy verifies, if an image can pass it without a signature. */
export async function listSufficientAttestations(policy: CompiledPolicy): Promise<Attestation[]> {
  const calls = findCalls(policy).filter(({ attestor }) => !isBlocked(policy, { name: attestor }))
  const attestations = [...new Set(calls.flatMap(({ attestation }) => attestation ?? []))]
  if (attestations.length === 0 || calls.every(({ attestation }) => attestation))
    return attestations
  // Only the CEL tells whether the policy wants a signature and an attestation, or either of them.
  const signerAttestations = attestations.map(({ name }) => name)
  const anyImage = { ...policy, matchImageReferences: [], signerAttestations }
  const byName = Object.fromEntries(
    policy.attestors.map(({ name }) => [name, new AttestorValue(name)]),
  )
  const prepared = {
    ...preparePolicy(anyImage, await loadRuntime(anyImage)),
    attestors: () => byName,
  }
  const object = { metadata: {}, spec: { containers: [{ name: 'image', image: IMAGE }] } }
  const view = createView(toPodCreation({ name: '', namespace: '', object }))
  const verified = calls.flatMap(({ attestor, attestation }) =>
    attestation ? { attestor, attestation: attestation.name } : [],
  )
  const isEnough = hasVerifiedSigner(prepared, view, IMAGE, {
    listVerified: () => verified,
    lookUp: () => ({ kind: 'error', message: 'this is not looked up' }),
  })
  return isEnough ? attestations : []
}

/** Lists the sufficient attestations that the policy's annotation does not name. */
export async function listUnlistedAttestations(policy: CompiledPolicy): Promise<Attestation[]> {
  const sufficient = await listSufficientAttestations(policy)
  return sufficient.filter(({ name }) => !policy.signerAttestations?.includes(name))
}
