import { equal } from '#shared/bytes.ts'
import { isBlocked } from '#shared/policy/analysis/signature-counts.ts'
import { type CompiledPolicy, getDraft } from '#shared/policy/types.ts'
import { createCertificateSigner } from '#shared/signature/sigstore/trust.ts'
import type { AttestorDraft } from '#shared/signature/types.ts'
import { type Certificate, describeCertificate } from '#shared/signature/x509/certificate.ts'
import { isSelfIssued } from '#shared/signature/x509/chain.ts'
import type { Mistake } from './mistake.ts'

/** The parser for patterns is loaded only for a policy with a keyless attestor. */
export async function findIdentityMistakes(policy: CompiledPolicy): Promise<Mistake[]> {
  const drafts = policy.attestors.map(getDraft)
  if (!drafts.some(({ kind }) => kind === 'cosign-keyless')) return []
  const { explainIdentity } = await import('./identities.ts')
  return drafts.flatMap((draft, index) => {
    if (draft.kind !== 'cosign-keyless') return []
    const use = { isTrusted: !isBlocked(policy, draft), hasOwnRoots: Boolean(draft.trust.roots) }
    return draft.identities.flatMap((identity, at) =>
      explainIdentity(identity, use).map(({ field, message }) => ({
        message,
        at: { path: ['attestors', index, 'cosign', 'keyless', 'identities', at, field] },
      })),
    )
  })
}

/** Finds the trusted attestors that accept a stranger's run on GitHub. Their identities share the extensions. */
export async function findOpenWorkflows(policy: CompiledPolicy): Promise<Mistake[]> {
  const drafts = policy.attestors.map(getDraft)
  if (!drafts.some(({ kind }) => kind === 'cosign-keyless')) return []
  const { explainOpenWorkflow } = await import('./github.ts')
  return drafts.flatMap((draft, index) => {
    if (draft.kind !== 'cosign-keyless' || isBlocked(policy, draft)) return []
    const at = { path: ['attestors', index, 'cosign', 'keyless'] }
    const gaps = new Set(draft.identities.flatMap(explainOpenWorkflow))
    return [...gaps].map((gap) => ({ ...gap, at }))
  })
}

/**
 * Finds the roots that a block list names without any CA below them. A signature that lacks its
 * intermediates leads to no root, and so counts as somebody else's.
 */
export async function findLoneRoots(policy: CompiledPolicy): Promise<Mistake[]> {
  const lists = await Promise.all(
    policy.attestors.map(getDraft).map(async (draft) => {
      const { field = [], pem } = getAuthorities(draft) ?? {}
      if (pem === undefined || !isBlocked(policy, draft)) return { field, certificates: [] }
      // A list that is too long for a certChain has more than a root.
      const signer = await createCertificateSigner({ chain: pem }).catch(() => undefined)
      return { field, certificates: signer ? [...signer.anchors, ...signer.intermediates] : [] }
    }),
  )
  const issued = lists.flatMap((each) => each.certificates).filter((each) => !isSelfIssued(each))
  const isLone = (root: Certificate) =>
    isSelfIssued(root) &&
    root.basicConstraints?.pathLength !== 0 &&
    !issued.some(({ issuer }) => equal(issuer.der, root.subject.der))
  return lists.flatMap(({ field, certificates }, index) =>
    certificates.filter(isLone).map((root) => ({
      message: `this block list names only the root, ${describeCertificate(root)}, so it admits an image that was signed under an intermediate CA if the signature lacks that CA's certificate, as those of cosign 3.0 do: add the certificate of every issuing CA here`,
      at: { path: ['attestors', index, 'cosign', ...field] },
    })),
  )
}

/** A Notary signature always has its whole chain, and a pinned certificate's chain is checked at load. */
function getAuthorities(draft: AttestorDraft) {
  if (draft.kind === 'cosign-keyless')
    return { field: ['keyless', 'roots'], pem: draft.trust.roots }
  if (draft.kind !== 'cosign-certificate' || draft.certificate !== undefined) return undefined
  return { field: ['certificate', 'certChain', 'value'], pem: draft.chain }
}
