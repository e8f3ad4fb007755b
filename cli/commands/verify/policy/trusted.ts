import { listNamedRoots } from '#cli/common/named-roots.ts'
import { findKnownType } from '#cli/common/printed-policy/attestation-types.ts'
import { parseReference } from '#shared/image/reference.ts'
import type { ImageReference } from '#shared/image/types.ts'
import type { CosignSpec } from '#shared/policy/document/attestors.ts'
import { IDENTITIES_ANNOTATION } from '#shared/signature/notary/attestor.ts'
import type { SignerIdentity } from '#shared/signature/types.ts'
import {
  excludeStrangers,
  isWorkflow,
  readRun,
  SAFE_TRIGGERS,
} from '#shared/tools/fleet/signers/github.ts'
import { toAttestorFields } from '#shared/tools/fleet/signers/known-fields.ts'
import type { DraftAttestor, DraftPolicy } from '#shared/tools/fleet/signers/policies.ts'
import { explainRejection, warnOfAttestors } from '../hints.ts'
import type { ImageReport } from '../report.ts'
import { lacksSignature, runChecks, type VerifyRun } from '../run.ts'
import { type LineSigner, toCheck } from '../signer.ts'
import { printOnStderr } from '../text.ts'
import { changeLine, Refusal } from './advice.ts'
import { checkIdentity, NO_ISSUER, pinIssuer } from './identity.ts'
import type { PrintOptions } from './options.ts'
import { listVerified, refuseTwoOwners } from './owner.ts'

/** The signer of a line that has verified, as a policy may trust it. */
export interface Trusted extends Omit<LineSigner, 'fields'> {
  draft: DraftAttestor
  seen: SignerIdentity
  /** The image with the digest that has verified. */
  pinned: ImageReference
  isPerPlatform: boolean
}

export type SignerFields = Pick<
  DraftPolicy,
  'annotations' | 'attestors' | 'accepted' | 'isPerPlatform'
>

/** Whether the same digest also verifies against a narrower signer. */
type Verifies = (cosign: CosignSpec) => Promise<boolean>

export const ATTESTOR = 'publisher'

/**
 * Verifies the image, or else each of its platforms. If neither verifies, it prints why and returns
 * undefined. Throws `Refusal` if no policy may trust this signer.
 */
export async function findTrusted(
  reference: ImageReference,
  signer: LineSigner,
  options: PrintOptions,
  run: VerifyRun,
): Promise<Trusted | undefined> {
  const { policies: loading, config, projectPolicies } = run.settings
  const checks = [await toCheck(signer, loading)]
  warnOfAttestors(checks, run)
  const { error, ...first } = await runChecks(reference, { checks, validations: [] }, run)
  const pinned = pin(reference, first)
  const isPerPlatform = lacksSignature(reference, first, run)
  const verify = async (fields: LineSigner['fields']) => {
    const check = {
      ...(await toCheck({ ...signer, fields }, loading)),
      ...(isPerPlatform && { isPerPlatform }),
    }
    return runChecks(
      pinned,
      { checks: [check], validations: [] },
      { ...run, warn: () => undefined },
    )
  }
  const report = isPerPlatform ? await verify(signer.fields) : first
  if (report.verdict !== 'verified') {
    printOnStderr(
      run.io,
      report.verdict === 'rejected' || first.verdict !== 'rejected' ? first : report,
      error,
    )
    await explainRejection(reference, signer, first, run)
    return undefined
  }
  const seen = chooseSignature(report, run)
  refuseUnsafeLine(signer, seen, run)
  const found = { ...signer, seen, pinned, isPerPlatform }
  const name = ATTESTOR
  if ('notary' in signer.fields)
    return { ...found, draft: { attestor: { ...signer.fields, name }, comments: [] } }
  const verifies: Verifies = async (cosign) => isVerified(await verify({ name, cosign }))
  const cosign = await narrowIssuer(
    await requireLogs(signer.fields.cosign, options, verifies),
    verifies,
  )
  if (cosign.keyless) checkIdentity(cosign.keyless, seen, run)
  const exact = cosign.keyless && pinIssuer(cosign.keyless, seen)
  const { triggers, ...keyless } =
    (exact && excludeStrangers(exact, seen.signer, readRun(seen.extensions))) ?? {}
  const { attestor } = await toCheck(
    { fields: { name, cosign: { ...cosign, ...keyless } } },
    loading,
  )
  const fields = toAttestorFields(attestor, listNamedRoots(config, projectPolicies))
  // The first attestor that verifies gives the verdict, and these events check an image again.
  if (triggers && findKnownType(signer.type ?? '')?.result)
    triggers.events = [...new Set(['schedule', 'workflow_dispatch', ...triggers.events])]
  return { ...found, draft: { attestor: fields, triggers, comments: [] } }
}

/** Throws `Refusal` if no signature could be examined, so that an outage gives no weaker policy. */
function isVerified({ verdict, reason, attestors, attestations = [] }: ImageReport): boolean {
  const isInUnknownLog = [...attestors, ...attestations]
    .flatMap(({ signatures }) => signatures.flatMap(({ checks = [] }) => checks))
    .some(({ check, passed }) => !passed && ['log', 'time', 'certificate'].includes(check))
  if (verdict !== 'inconclusive' || isInUnknownLog) return verdict === 'verified'
  throw new Refusal(`its signature could not be read a second time, so try again: ${reason}`)
}

/** The members of a new policy that make it trust this signer. */
export function toPolicyFields({
  draft,
  type,
  notaryIdentities,
  isPerPlatform,
}: Trusted): SignerFields {
  const identities = JSON.stringify({ [ATTESTOR]: notaryIdentities })
  return {
    annotations: notaryIdentities ? { [IDENTITIES_ANNOTATION]: identities } : {},
    attestors: [draft],
    accepted: [{ attestation: type ? { intoto: type } : undefined, attestors: [ATTESTOR] }],
    isPerPlatform,
  }
}

/** Later checks take the same digest, even if the tag moves. */
export function pin(reference: ImageReference, { digest }: ImageReport): ImageReference {
  return reference.digest || !digest ? reference : parseReference(`${reference.text}@${digest}`)
}

/** The repository that a run on GitHub was in, as `owner/name`. */
export function getCaller({ signer, extensions }: SignerIdentity): string | undefined {
  if (!isWorkflow(signer)) return undefined
  return readRun(extensions).repository?.[1].replace(/^https:\/\/[^/]+\//, '')
}

/** True if the run has called a workflow of another owner, as a stranger's run would. */
export function isOfOtherOwner(seen: SignerIdentity): boolean {
  const caller = getCaller(seen)
  return caller !== undefined && seen.signer.split('/')[3] !== caller.split('/')[0]
}

/** Of several valid signatures, one may be by a stranger who has called the vendor's workflow. */
function chooseSignature(report: ImageReport, run: VerifyRun): SignerIdentity {
  const all = listVerified(report)
  const callers = [...new Set(all.flatMap((each) => getCaller(each) ?? []))].sort()
  if (callers.length > 1 && all.some(isOfOtherOwner)) {
    throw new Refusal(
      `runs in ${callers.join(' and in ')} have signed it with this identity, and anybody can call a reusable workflow. Run the line that names the vendor's repository:`,
      ...callers.map((each) =>
        changeLine(run, [], '--certificate-github-workflow-repository', each),
      ),
    )
  }
  refuseTwoOwners(all)
  const isSafe = ({ extensions }: SignerIdentity) =>
    SAFE_TRIGGERS.includes(readRun(extensions).trigger?.[1] ?? '')
  return all.find(isSafe) ?? all[0] ?? { signer: '', ...report }
}

function refuseUnsafeLine(
  { fields, notaryIdentities, type }: LineSigner,
  seen: SignerIdentity,
  run: VerifyRun,
): void {
  if ('notary' in fields && notaryIdentities === undefined) {
    throw new Refusal(
      'the line names no identity, and strangers get certificates under the same roots',
      `the image is signed by ${seen.signer}. If the vendor documents that identity, run:`,
      changeLine(run, ['--notary-identity'], '--notary-identity', seen.signer),
    )
  }
  if (type === undefined || findKnownType(type)) return
  throw new Refusal(
    `an attestation of type ${type} may also be signed for an image that has failed, and has no result that a policy could require. Trust the vendor's signature or provenance instead:`,
    changeLine(run, ['--type']),
  )
}

/**
 * cosign requires the logs of a key or a chain unless the line says otherwise, and `verify` does
 * not. So that the policy is no weaker than the vendor's line, it requires them if the image has them.
 */
async function requireLogs(cosign: CosignSpec, options: PrintOptions, verifies: Verifies) {
  const { insecureIgnoreTlog = false, insecureIgnoreSct: insecureIgnoreSCT = false } = options
  const { ctlog } = cosign
  if (
    ctlog?.insecureIgnoreTlog === insecureIgnoreTlog &&
    ctlog.insecureIgnoreSCT === insecureIgnoreSCT
  )
    return cosign
  const strict = { ...cosign, ctlog: { insecureIgnoreTlog, insecureIgnoreSCT } }
  if (await verifies(strict)) return strict
  if (insecureIgnoreTlog || insecureIgnoreSCT || !ctlog?.insecureIgnoreSCT) return cosign
  // A company's CA seldom logs its certificates, and the signature may be in the log all the same.
  const logged = { ...cosign, ctlog: { insecureIgnoreTlog, insecureIgnoreSCT: true } }
  return (await verifies(logged)) ? logged : cosign
}

/** A company's certificate has no issuer, which cosign's users match with `.*`. The policy asks for exactly that. */
async function narrowIssuer(cosign: CosignSpec, verifies: Verifies): Promise<CosignSpec> {
  const { keyless } = cosign
  const identity = keyless?.identities[0]
  if (!keyless?.roots || !identity?.issuerRegExp) return cosign
  const identities = [{ ...identity, issuerRegExp: NO_ISSUER }]
  const narrow = { ...cosign, keyless: { ...keyless, identities } }
  return (await verifies(narrow)) ? narrow : cosign
}
