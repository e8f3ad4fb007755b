import { canSignEnvelopes } from '../../signature/notary/checks.ts'
import { createCertificateSigner, createTrust } from '../../signature/sigstore/trust.ts'
import type { AttestorDraft } from '../../signature/types.ts'
import { buildChain } from '../../signature/x509/build-chain.ts'
import { type Certificate, describeCertificate } from '../../signature/x509/certificate.ts'
import { getKey } from '../../signature/x509/chain.ts'
import { whyUnreadableConstraints } from '../../signature/x509/constraints.ts'
import { CODE_SIGNING, TIME_STAMPING } from '../../signature/x509/leaf.ts'
import { certificatesFromPem } from '../../signature/x509/pem.ts'
import {
  whyUnsupportedAnchor,
  whyUnsupportedExtension,
  whyUnsupportedKey,
  whyUnsupportedSignature,
} from '../../signature/x509/support.ts'
import { type CosignSpec, isGiven } from '../document/attestors.ts'
import type { PolicySpec } from '../document/schema.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { type CompiledPolicy, getDraft, policyKey } from '../types.ts'
import type { CosignDraft } from './cosign.ts'

/** Why a certificate cannot be used, and what to do. */
interface Problem {
  cause: string
  advice: string
}

/** The problems in one field of an attestor. */
type FieldNotes = readonly [field: Path, problems: readonly Problem[]]

const NEW_KEY = 'replace it with one that has an ECDSA P-256 or RSA 3072 key'
const NEW_SIGNATURE = 'have it reissued with ECDSA or RSA, and SHA-256'
const NEW_VERSION = 'have it reissued with basic constraints'
const NEW_EXTENSIONS = 'have it reissued without that extension'

/**
 * Warns of certificates in a policy that load, but under which no signature can be verified. What
 * is refused at load never gets here.
 */
export async function addCertificateNotes(
  spec: PolicySpec,
  policy: CompiledPolicy,
  path: Path,
  notes: Diagnostics,
): Promise<void> {
  for (const [index, fields] of spec.attestors.entries()) {
    const draft = policy.attestors.map(getDraft).find(({ name }) => name === fields.name)
    if (draft === undefined) continue
    const found =
      draft.kind === 'notary'
        ? await checkNotary(draft)
        : 'cosign' in fields
          ? await checkCosign(draft, fields.cosign)
          : []
    for (const [field, problems] of found) {
      const messages = problems.map(
        ({ cause, advice }) =>
          `${cause}, so policy ${policyKey(policy)} can verify no signature that depends on it: ${advice}`,
      )
      for (const message of new Set(messages)) {
        addNote(notes, [...path, 'attestors', index, ...field], message)
      }
    }
  }
}

/** Notary ignores other extensions, and checks every signature of a signing chain, even its root's. */
async function checkNotary({
  certs,
  tsaCerts = '',
}: Extract<AttestorDraft, { kind: 'notary' }>): Promise<FieldNotes[]> {
  const checkSigning = async (each: Certificate) =>
    (await checkKey(each)) ?? (await checkEnvelopeKey(each)) ?? checkSignature(each)
  return [
    [['notary', 'certs', 'value'], await collect(certificatesFromPem(certs).map(checkSigning))],
    [['notary', 'tsaCerts', 'value'], await collect(certificatesFromPem(tsaCerts).map(checkKey))],
  ]
}

async function checkEnvelopeKey(certificate: Certificate): Promise<Problem | undefined> {
  const { name } = await getKey(certificate.spki)
  if (certificate.basicConstraints?.ca === true || canSignEnvelopes(name)) return undefined
  return toProblem(
    `${describeCertificate(certificate)} has an ${name} key, which Notary does not allow`,
    NEW_KEY,
  )
}

async function checkCosign(draft: CosignDraft, spec: CosignSpec): Promise<FieldNotes[]> {
  const found = await checkTrust(draft, spec)
  // Without a chain, only the key of `cert` is used, and that was checked at load.
  if (draft.kind !== 'cosign-certificate' || !isGiven(spec.certificate?.certChain)) return found
  if ((draft.certificate ?? draft.chain) === undefined) return found
  const signer = await createCertificateSigner(draft)
  const field = signer.leaf === undefined ? 'certChain' : 'cert'
  return [
    ...found,
    [['cosign', 'certificate', field, 'value'], await checkChain(signer, CODE_SIGNING)],
  ]
}

/** Checks the parts of the policy's own trust settings that this attestor uses. */
async function checkTrust({ kind, trust }: CosignDraft, spec: CosignSpec): Promise<FieldNotes[]> {
  const root = spec.trustedRoot?.value
  const { roots, tsaCertChain } = trust ?? {}
  if (trust === undefined || (root ?? roots ?? tsaCertChain) === undefined) return []
  const own = {
    ...(root && { root }),
    ...(roots && { roots }),
    ...(tsaCertChain && { tsaCertChain }),
  }
  const loaded = await createTrust({ ...own, ignoreTlog: true, ignoreSct: true })
  const authorities = kind === 'cosign-keyless' ? loaded.flatMap((each) => each.authorities) : []
  const issuing = authorities.map(({ chain }) =>
    checkChain({ intermediates: chain.slice(0, -1), anchors: chain.slice(-1) }, CODE_SIGNING),
  )
  const stamping = loaded
    .flatMap((each) => each.timestampAuthorities)
    .map((each) => checkChain(each, TIME_STAMPING))
  const inRoot = ['trustedRoot', 'value']
  return [
    [['cosign', ...(roots ? ['keyless', 'roots'] : inRoot)], await collect(issuing)],
    [['cosign', ...(tsaCertChain ? ['ctlog', 'tsaCertChain'] : inRoot)], await collect(stamping)],
  ]
}

interface OwnChain {
  /** The pinned certificate. If absent, each signature brings its own, which any CA may issue. */
  leaf?: Certificate | undefined
  intermediates: readonly Certificate[]
  anchors: readonly Certificate[]
}

async function checkChain(chain: OwnChain, purpose: string): Promise<Problem[]> {
  const { leaf, intermediates, anchors } = chain
  const check = async (each: Certificate) =>
    (await checkKey(each)) ??
    // Nothing checks the signature on a trust anchor.
    (anchors.includes(each) ? undefined : checkSignature(each)) ??
    toProblem(whyUnsupportedExtension(each) ?? whyUnreadableConstraints(each), NEW_EXTENSIONS)
  if (leaf === undefined) {
    const authorities = [...intermediates, ...anchors].filter((each) => each.basicConstraints?.ca)
    const unmarked = anchors.map((each) => toProblem(whyUnsupportedAnchor(each), NEW_VERSION))
    return collect([...authorities.map(check), ...unmarked])
  }
  const own = await check(leaf)
  if (own !== undefined) return [own]
  const built = await buildChain(leaf, { intermediates, anchors, purpose })
  return collect([
    'reason' in built ? toProblem(built.reason, 'have the chain reissued') : undefined,
  ])
}

const checkKey = async (each: Certificate) => toProblem(await whyUnsupportedKey(each), NEW_KEY)

const checkSignature = (each: Certificate) =>
  toProblem(whyUnsupportedSignature(each), NEW_SIGNATURE)

function toProblem(cause: string | undefined, advice: string): Problem | undefined {
  return cause === undefined ? undefined : { cause, advice }
}

type Found = Problem | readonly Problem[] | undefined

async function collect(results: readonly (Found | Promise<Found>)[]): Promise<Problem[]> {
  return (await Promise.all(results)).flatMap((each) => each ?? [])
}
