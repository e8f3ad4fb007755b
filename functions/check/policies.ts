import type { CheckQuestion } from '#shared/admission/dry-run/checks.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import type { PolicyRecord } from '#shared/engine/messages/policy-record.ts'
import type { AppliedPolicy, EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { getName, stringAt } from '#shared/json/fields.ts'
import { countsAsSigner } from '#shared/policy/analysis/signers.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { outsideNeeds } from '#shared/policy/outside.ts'
import { asksLabels, labelsIn, matchesLabels } from '#shared/policy/selector.ts'
import {
  type CompiledPolicy,
  getDraft,
  isImagePolicy,
  isMutatingKind,
  POLICY_SCOPES,
  policyId,
  policyKey,
} from '#shared/policy/types.ts'
import type { Verifier } from '#shared/signature/types.ts'
import type { Result } from './keys.ts'

/** The policies that this webhook has for the dry-run Pod's namespace. */
export function listOwnPolicies(
  all: readonly CompiledPolicy[],
  { scope, policies: names, granted }: EngineCall,
  namespace: string | undefined,
): CompiledPolicy[] {
  const named = new Set(names)
  return all.filter(
    (policy) =>
      policy.autogen === undefined &&
      POLICY_SCOPES[policy.kind] === scope &&
      (policy.namespace ?? namespace) === namespace &&
      (named.size === 0 || named.has(policy.name)) &&
      (granted?.has(policyKey(policy)) ?? true),
  )
}

/** The signers' policies of other webhooks, from which a default-deny policy among `own` takes evidence. */
export function listOtherSigners(
  all: readonly CompiledPolicy[],
  own: readonly CompiledPolicy[],
  call: EngineCall,
): CompiledPolicy[] {
  const defaultDeny = own.filter(isDefaultDeny)
  if (defaultDeny.length === 0) return []
  const [taken, signers] = [new Set(own), new Set(call.signers)]
  return listOwnPolicies(all, { ...call, policies: [] }, undefined).filter(
    (policy) =>
      !taken.has(policy) &&
      countsAsSigner(policy, { sharesWebhook: signers.has(policy.name), defaultDeny }, call),
  )
}

/** Builds the request that would create the checked Pod, as the user who sent the check. */
export function toPodRequest(
  asking: AdmissionRequest,
  { pod, added }: CheckQuestion,
): AdmissionRequest {
  const namespace = stringAt(pod, 'metadata', 'namespace') || (asking.namespace ?? '')
  return {
    ...asking,
    name: getName(pod),
    namespace,
    object: pod,
    oldObject: null,
    dryRun: false,
    addedDigests: added,
  }
}

export interface Asker {
  /**
   * True if the checked Pod is in another namespace than the dry-run Pod, so the API server has not
   * confirmed that the user may create Pods there.
   */
  isForeign: boolean
  /** True if policies with a namespace selector are known to select the dry-run Pod's namespace. */
  isSelected: boolean
}

/**
 * Selects the policies by the namespace labels in the check. The caller only claims those labels
 * and the namespace. So a policy that has its own login or reads outside data is withheld, unless
 * the user could also have it evaluated by creating a Pod.
 */
export function selectForQuestion(
  own: readonly CompiledPolicy[],
  { namespaceLabels }: CheckQuestion,
  { isForeign, isSelected }: Asker,
): { policies: CompiledPolicy[]; withheld: CompiledPolicy[] } {
  const labels = labelsIn({ metadata: { labels: namespaceLabels } })
  const getSelector = (policy: CompiledPolicy) => policy.matchConstraints.namespaceSelector ?? {}
  const selected = own.filter((policy) => matchesLabels(getSelector(policy), labels))
  const withheld = selected.filter(
    (policy) =>
      (isForeign || (!isSelected && asksLabels(getSelector(policy)))) && isPrivate(policy),
  )
  const left = new Set(withheld)
  const policies = selected
    .filter((policy) => !left.has(policy))
    .map((policy) => {
      const { namespaceSelector = {}, ...rest } = policy.matchConstraints
      return asksLabels(namespaceSelector) ? { ...policy, matchConstraints: rest } : policy
    })
  return { policies, withheld }
}

/**
 * Adds the signers of other webhooks, whose selectors the API server has not applied. Without one
 * that is withheld, default deny would reject its images, so default deny is withheld too.
 */
export function selectWithSigners(
  own: readonly CompiledPolicy[],
  others: readonly CompiledPolicy[],
  question: CheckQuestion,
  asker: Asker,
): ReturnType<typeof selectForQuestion> & { signers: CompiledPolicy[] } {
  const { policies, withheld } = selectForQuestion(own, question, asker)
  const signers = selectForQuestion(others, question, { ...asker, isSelected: false })
  const undecided = signers.withheld.length > 0 ? policies.filter(isDefaultDeny) : []
  return {
    policies: policies.filter((each) => !undecided.includes(each)),
    withheld: [...withheld, ...undecided],
    signers: signers.policies,
  }
}

function isPrivate(policy: CompiledPolicy): boolean {
  return (
    policy.credentials !== undefined ||
    policy.attestors.map(getDraft).some((each) => 'source' in each && each.source?.pullSecrets) ||
    outsideNeeds(policy).some(({ of }) => of !== 'selection')
  )
}

/** Adds an attestor's name to `signed` when it rejects an image that does have signatures. */
export function watchSignatures(live: Live, signed: Set<string>): Live {
  const { verifier } = live
  const watch = async <T extends { status: string; candidates: readonly unknown[] }>(
    attestor: { name: string },
    verifying: Promise<T>,
  ) => {
    const result = await verifying
    if (result.status === 'rejected' && result.candidates.length > 0) signed.add(attestor.name)
    return result
  }
  const watched: Verifier = {
    ...verifier,
    verifyImage: (...call) => watch(call[1], verifier.verifyImage(...call)),
    verifyAttestation: (...call) => watch(call[2], verifier.verifyAttestation(...call)),
  }
  return { ...live, verifier: watched }
}

/** One result for each policy that has evaluated the Pod. */
export function listPolicyResults(
  { applied, record }: EngineDecision,
  policies: readonly CompiledPolicy[],
  signed: ReadonlySet<string>,
): Result[] {
  // The engine writes this member of a decision's record.
  const records = (record.policies ?? []) as readonly PolicyRecord[]
  const byKey = new Map(policies.map((each) => [policyKey(each), each]))
  const recordsByKey = new Map(records.toReversed().map((each) => [each.policy, each]))
  return (applied?.() ?? []).flatMap((found) => {
    const [policy, own] = [byKey.get(found.policy), recordsByKey.get(found.policy)]
    return policy
      ? { type: 'policy', name: policyId(policy), ...toResultState(found, own, signed) }
      : []
  })
}

/** Whether the result denies its Pod in a cluster that enforces. */
export function deniesPod({ name, state }: Result, policies: readonly CompiledPolicy[]): boolean {
  if (state !== 'rejected' && state !== 'error') return false
  const policy = policies.find((each) => policyId(each) === name)
  if (policy === undefined || !denies(policy)) return false
  const isIgnored = isMutatingKind(policy.kind) && policy.failurePolicy === 'Ignore'
  return state === 'rejected' || !isIgnored
}

function toResultState(
  found: AppliedPolicy,
  record: PolicyRecord | undefined,
  signed: ReadonlySet<string>,
): Omit<Result, 'type' | 'name'> {
  const { status, message, images, checks, reasons, validationActions } = found
  const isImages = isImagePolicy(found)
  if (status === 'skip' || found.isExempt) return { state: 'exempt' }
  if (status === 'pass') return { state: isImages && images.length === 0 ? 'exempt' : 'ok' }
  if (status === 'fail') {
    if (!isImages) return { state: 'rejected' }
    const rejected = checks.filter((each) => each.status === 'rejected')
    const isUnsigned = rejected.length > 0 && !rejected.some(({ attestor }) => signed.has(attestor))
    const cause = isUnsigned ? 'unsigned' : undefined
    return { state: 'rejected', cause, message: reasons[0]?.reason ?? message }
  }
  const { code, host, status: httpStatus } = record?.errors?.[0] ?? {}
  // An Audit policy's message is withheld, because a user who creates a Pod would not see it.
  const isSilent = !isImages && validationActions.every((action) => action === 'Audit')
  const details = { code, host, status: httpStatus, cause: record?.cause }
  return { state: 'error', ...details, ...(!isSilent && { message }) }
}
