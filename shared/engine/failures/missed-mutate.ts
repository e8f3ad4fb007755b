import { isPatchable } from '../../admission/patchable.ts'
import { denied } from '../../admission/response.ts'
import { isOutage } from '../../errors.ts'
import { denies } from '../../policy/decide.ts'
import { isDefaultDeny } from '../../policy/default-deny.ts'
import { findDigestUse } from '../../policy/digest-use.ts'
import { everyExpression } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { selectorKey } from '../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy, isNamespacedScope } from '../../policy/types.ts'
import { isOfRequest, listPinnedTexts } from '../../seal/added-digests.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '../../seal/annotation.ts'
import type { IncomingSeal } from '../../seal/incoming.ts'
import { readOutcomes } from '../../seal/record.ts'
import type { OutcomeRecord } from '../../seal/types.ts'
import { keepDigests } from '../existing/unchanged.ts'
import type { Finding } from '../finding.ts'
import type { EngineRun } from '../instance.ts'
import { describeUnpinned } from '../messages/outage.ts'
import { recordKey } from '../messages/reporting.ts'
import { resolvePins } from '../pinning.ts'
import { type Pin, takesDigest } from '../pins.ts'
import { matchForMutate, planPins, selectPinning } from '../plan-pins.ts'
import { selectOfAllWebhooks } from '../policies-to-evaluate.ts'
import type { SelectPolicies } from '../selection.ts'
import { readLeftDigests, readSealedDigests } from '../tag-facts.ts'
import type { EngineDecision } from '../types.ts'
import { needsMutateResult } from './explain.ts'
import { isRecordedOutage } from './recorded.ts'

// A busy mutate allows the object unchanged, and cannot say so in the object. Anybody can write the
// annotations that are read here, so they choose only between two denials.

/** A request that validate has denied with 403. */
interface Denied {
  view: RequestView
  seal: IncomingSeal
  /** Empty if the object lacks the annotations that `onMissing: deny` requires. */
  findings: readonly Finding[]
}

interface Inquiry extends Denied {
  run: EngineRun
  /** What mutate has said about a policy in this request. */
  findRecord(policy: CompiledPolicy): OutcomeRecord | undefined
}

/**
 * Turns a denial into a 503 if a policy would pin a tag, and mutate has neither done so nor said why.
 * Under `onMissing: deny`, the same holds for the seal.
 */
export async function blameMissedMutate(
  denial: EngineDecision,
  request: Denied,
  run: EngineRun,
): Promise<EngineDecision> {
  const { view, findings } = request
  const failed = findings.filter(
    ({ status, excuse, prepared }) =>
      (status === 'fail' || status === 'error') && !excuse && denies(prepared.policy),
  )
  if (!failed.every(mayNeedMutate) || hasLostImage(view)) return denial
  const records = readRecords(view)
  const findRecord = (policy: CompiledPolicy) =>
    records.get(recordKey(policy, run.instance.options.policies))
  const inquiry = { ...request, findings: failed, run, findRecord }
  const reason = (await findMissingDigest(inquiry)) ?? findMissingSeal(inquiry)
  if (reason === undefined) return denial
  const policy = failed[0] ? `Policy ${failed[0].prepared.policy.name} error: ` : ''
  const passing = denied(policy + reason, { code: 503, reason: 'ServiceUnavailable' })
  const { seal, images } = denial.record
  return { ...passing, record: { images, seal, calls: run.resolver.calls } }
}

/** False for a ValidatingPolicy that sees none of our digests, and so fails with them too. */
function mayNeedMutate({ prepared: { policy } }: Finding): boolean {
  return (
    isImagePolicy(policy) ||
    everyExpression(policy).some((expression) => {
      const { testsAny, spelled, callsHost, identifiers } = findDigestUse(expression)
      return testsAny || callsHost || spelled.length > 0 || identifiers.has('exceptions')
    })
  )
}

/** True if a later webhook has replaced an image or removed its digest, as it would on the next try. */
function hasLostImage({ request: { addedDigests = [], object } }: RequestView): boolean {
  const present = addedDigests.length > 0 ? listPinnedTexts(object) : []
  return addedDigests.some((image) => !present.includes(image))
}

function readRecords({ request }: RequestView): ReadonlyMap<string, OutcomeRecord> {
  try {
    const isOwn = isOfRequest(request, OUTCOMES_ANNOTATION)
    return readOutcomes((isOwn && getAnnotation(request.object, OUTCOMES_ANNOTATION)) || '{}')
  } catch {
    // Mutate would have replaced a text that is not its own.
    return new Map()
  }
}

async function findMissingDigest(inquiry: Inquiry): Promise<string | undefined> {
  const { view, seal, findings, findRecord } = inquiry
  const run = await joinWebhooks(view, inquiry.run)
  const [kept] = isPatchable(view.request) ? await keepDigests(view, run) : []
  if (kept) return blameMutate(`image ${kept.image} does not have a digest`)
  const pinning = selectPinning(await selectOfAllWebhooks(view, run), view)
  const matched = await matchForMutate(pinning, view, run)
  const { pins } = matched ? await planPins(matched, view, run) : { pins: [] }
  const left = readLeftDigests(seal.facts)
  const due = pins.filter(
    ({ image, isWritten, onlyTo, isForBlock }) =>
      isWritten && !isForBlock && !(onlyTo && left.has(image)),
  )
  // An image policy gives the reason itself, if the seal vouches for it.
  const isExplained = seal.opened && findings.every(knowsReason)
  // A mutate with other files has resolved these tags, and its verdict is not why it has left them.
  const resolved = readSealedDigests(seal.facts)
  const hasReason = ({ image, policy, onlyTo }: Pin) => {
    const record = findRecord(policy)
    if (onlyTo || record === undefined || resolved.has(image)) return false
    return record.status === 'error'
      ? isExplained || !isRecordedOutage(record)
      : record.status === 'fail'
  }
  const open = due.filter((pin) => !due.some((each) => each.image === pin.image && hasReason(each)))
  // A subresource stores no annotation.
  const missed = open.find(({ policy }) => !findRecord(policy) && !view.request.subResource)
  if (missed) return blameMutate(`image ${missed.image} does not have a digest`)
  const { digests, errors } = await resolvePins(open, run.resolver)
  const outages = errors.filter(({ error }) => isOutage(error))
  if (outages.length > 0) return describeUnpinned(outages)
  const pin = open.find((each) => takesDigest(each, digests))
  return pin && blameMutate(`image ${pin.image} does not have a digest`)
}

/** A policy that wants the digest which another one adds does not learn why that has failed. */
function knowsReason({ prepared: { policy }, status, isUnpinned }: Finding): boolean {
  const waitsForOther = status === 'fail' && isUnpinned && !policy.mutateDigest
  return isImagePolicy(policy) && (!waitsForOther || isDefaultDeny(policy))
}

function findMissingSeal({ view, seal, findings, findRecord, run }: Inquiry): string | undefined {
  // Outcomes without a seal that opens are a fault of the key, or too large a seal.
  const isKeyFault = seal.opened === undefined && readRecords(view).size > 0
  if (run.instance.options.outcomes.onMissing !== 'deny' || isKeyFault) return undefined
  const isUnsealed = (each: Finding) =>
    needsMutateResult(each) &&
    !each.isUnpinned &&
    !['fail', 'error'].includes(findRecord(each.prepared.policy)?.status ?? '')
  return findings.length === 0 || findings.some(isUnsealed)
    ? blameMutate('the images are not sealed')
    : undefined
}

function blameMutate(lack: string): string {
  return `${lack}, because the mutate function is busy or down, or a deployment or its sync is not finished: try again, and if this lasts, an operator has to run \`countersign status\``
}

/**
 * One call in place of all webhooks that pin, since a policy may want the digest that another one
 * adds. It selects as a stale webhook does: policies of both scopes, and those with a namespace
 * selector only if that can be decided, or is the calling webhook's.
 */
async function joinWebhooks({ request }: RequestView, run: EngineRun): Promise<EngineRun> {
  const { call, instance, resolver } = run
  const [own] = await instance.select(request, { ...call, webhookSelects: false })
  const ofWebhook = isNamespacedScope(call.scope) ? undefined : own?.policy.matchConstraints
  const selector = call.stale ? call.stale.selector : selectorKey(ofWebhook?.namespaceSelector)
  const stale = { selector, hasOtherSelectors: true }
  const select: SelectPolicies = async (asked, { scope, ...rest }, needed) =>
    scope === 'ivpol' ? instance.select(asked, { ...rest, scope, stale }, needed) : []
  return {
    call: { ...call, scope: 'ivpol', policies: [] },
    instance: { ...instance, select },
    resolver,
  }
}
