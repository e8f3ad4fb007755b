import { countsAsSigner, namesSigner, selectsAlike } from '../policy/analysis/signers.ts'
import { countsFor, isDefaultDeny, type SignerPlace } from '../policy/default-deny.ts'
import { evaluate } from '../policy/evaluate.ts'
import { mayMatchImage } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import { selectsByLabels } from '../policy/url-hashes.ts'
import { type Applied, type CachedRun, mergeApplied } from './apply-policies.ts'
import { acceptTags, type Finding, isExcepted, splitValidations } from './finding.ts'
import { createPass } from './host-calls/call-cache.ts'
import type { EngineRun } from './instance.ts'
import { toNameSet } from './names.ts'
import { selectMatching } from './policies-to-evaluate.ts'
import { type Evaluated, type EvidenceScope, listUnverified, selectsAll } from './required.ts'
import type { EngineCall } from './types.ts'

// Webhooks only save calls: a default-deny policy takes its evidence from every signer's policy that
// applies to the request, in whichever webhook that is. This is needed only once an image lacks it.

/** The policies of a call, together with the signers' policies that were `added` to them. */
interface WithSigners {
  applied: Applied
  added: readonly PreparedPolicy[]
  /** Its call selects the added policies too. */
  run: CachedRun
}

/**
 * Finds the signers' policies that apply to the request, have not been evaluated, and match an
 * image for which a default-deny policy lacks evidence. Undefined if there are none. A seal holds no
 * verdict, so they are evaluated even if it has their verifications.
 */
export async function findSigners(
  { applied, findings, scope }: Evaluated,
  run: CachedRun,
  apply: (policies: readonly PreparedPolicy[], run: CachedRun) => Promise<Applied>,
): Promise<WithSigners | undefined> {
  const { call, callCache } = run
  const { view, sent } = scope
  const evaluated = new Set(findings.map(({ prepared }) => prepared.policy.name))
  const getPlace = await createPlaceFinder(view, run)
  const needed = (await selectSigners(view, run))
    .filter(createNeedTest(findings, scope))
    .map(({ policy }) => policy)
    .filter(
      (policy) => countsAsSigner(policy, getPlace(policy), call) && !evaluated.has(policy.name),
    )
  if (needed.length === 0) return undefined
  const names = needed.map(({ name }) => name)
  const alike = needed.filter(
    (each) => selectsByLabels(each) && selectsAlike(each, getPlace(each).defaultDeny),
  )
  const wider = { ...run, call: addPolicies(call, names, alike) }
  const matching = await selectMatching(sent, wider)
  const added = matching.filter(({ policy }) => !policy.namespace && names.includes(policy.name))
  for (const { policy } of added)
    if (!selectsAll(call) && !toNameSet(call.policies).has(policy.name))
      callCache.noteOtherWebhook(policy)
  return { applied: mergeApplied([applied, await apply(added, wider)]), added, run: wider }
}

/**
 * Selects the signers' policies among `all` that an exception has kept from verifying an image for
 * which a default-deny policy of `findings` lacks evidence, unless the seal has that evidence. They
 * are run without the exception, which would otherwise cause a signed image to be denied.
 */
export function selectExceptedSigners(
  all: readonly Finding[],
  findings: readonly Finding[],
  scope: EvidenceScope,
): PreparedPolicy[] {
  const excepted = all.filter(isExcepted).map(acceptTags).filter(createNeedTest(findings, scope))
  readSeal(excepted, scope)
  return excepted.filter(createNeedTest(findings, scope)).flatMap(splitValidations)
}

/** The cluster's signers' policies whose rules match the request, in any webhook. */
export async function selectSigners(
  view: RequestView,
  { call, instance }: Pick<EngineRun, 'call' | 'instance'>,
): Promise<PreparedPolicy[]> {
  const all = await instance.select(view.request, { ...call, policies: [] })
  return all.filter(({ policy }) => namesSigner(policy))
}

/** Returns the function that says where a policy is, as seen from the call's default-deny policies. */
export async function createPlaceFinder(
  { request }: RequestView,
  { call, instance }: Pick<EngineRun, 'call' | 'instance'>,
): Promise<(policy: CompiledPolicy) => SignerPlace> {
  // A call that names its policies gets them without their selectors.
  const defaultDeny = (await instance.select(request, { ...call, policies: [] }))
    .map(({ policy }) => policy)
    .filter((each) => isDefaultDeny(each) && toNameSet(call.policies).has(each.name))
  const sharing = toNameSet(call.signers ?? call.policies)
  return ({ name }) => ({ sharesWebhook: selectsAll(call) || sharing.has(name), defaultDeny })
}

/** Returns the test whether a policy could supply evidence that a default-deny policy lacks by now. */
function createNeedTest(findings: readonly Finding[], scope: EvidenceScope) {
  const needs = findings
    .filter(({ prepared }) => isDefaultDeny(prepared.policy))
    .map((each) => ({ policy: each.prepared.policy, images: listUnverified(each, scope) }))
  return (signer: PreparedPolicy) =>
    needs.some(
      ({ policy, images }) =>
        countsFor(policy, signer.policy) &&
        images.some((image) => mayMatchImage(signer, scope.view, image)),
    ) && namesSigner(signer.policy)
}

/** The call's webhook has not applied the selectors of other webhooks, so their policies keep them, unless they are `alike`. */
function addPolicies(
  call: EngineCall,
  names: readonly string[],
  alike: readonly CompiledPolicy[],
): EngineCall {
  if (selectsAll(call)) return call
  const policies = [...call.policies, ...(call.signers ?? []), ...alike.map(({ name }) => name)]
  return { ...call, policies, ofOtherWebhooks: names.filter((name) => !policies.includes(name)) }
}

/**
 * Takes the policies' verifications from the seal, and asks nobody. A seal has only those that
 * succeeded, so an ordinary evaluation would ask the registry again for a policy that fails, has a
 * block list or reads a payload.
 */
function readSeal(policies: readonly PreparedPolicy[], { view, callCache }: EvidenceScope): void {
  if (!callCache.hasFacts) return
  for (const prepared of policies) {
    callCache.noteEvaluated(prepared)
    const pass = createPass()
    for (const each of splitValidations({ ...prepared, acceptsTags: true }))
      evaluate(each, view, (call) => callCache.peek(prepared.policy, call, pass))
  }
}
