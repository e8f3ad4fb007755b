import { denied } from '#shared/admission/response.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import { type Deployment, listOutlines } from '#shared/deployment/deployment.ts'
import { decideUnfinished } from '#shared/engine/mutating/decision.ts'
import type { Engine, StaleWebhook, WebhookShare } from '#shared/engine/types.ts'
import type { AdmissionError } from '#shared/errors.ts'
import { describeNames, parseUrlRange } from '#shared/policy/mutation/url-range.ts'
import {
  isMutatingKind,
  POLICY_SCOPES,
  type PolicyOutline,
  policyKey,
} from '#shared/policy/types.ts'
import type { HashPort } from '#shared/ports.ts'
import {
  denyUnchecked,
  evaluate,
  type ReviewContext,
  reportStaleWebhook,
  respondWithReview,
} from './decision.ts'
import { EXPLAIN_PARAMETER } from './explanation.ts'
import type { ReviewOptions } from './review.ts'

/** Answers the routes of MutatingPolicies. A function that is never called there does not load this. */
export async function answerMutating(
  c: ReviewContext,
  mutate: Engine['mutate'],
  options: ReviewOptions,
): Promise<Response> {
  const call = c.get('call')
  if (c.req.query(EXPLAIN_PARAMETER) !== undefined) call.forCommand = { triesAgain: true }
  call.stale &&= readShare(c, call.stale, options)
  const { decision, error } = await evaluate(c, mutate, (thrown) =>
    followFailurePolicy(thrown, c, options),
  )
  return respondWithReview(c, await reportStaleWebhook(c, decision, denied), error)
}

/** Without valid policies, it is not known whether they say `Ignore`. */
export function followFailurePolicy(
  error: AdmissionError,
  c: ReviewContext,
  { deployment }: ReviewOptions,
) {
  return c.env.refused
    ? denyUnchecked(error)
    : decideUnfinished(error, c.var, listMutating(deployment))
}

const mutatingPolicies = new WeakMap<Deployment, PolicyOutline[]>()

function listMutating(deployment: Deployment): PolicyOutline[] {
  const policies =
    mutatingPolicies.get(deployment) ??
    listOutlines(deployment).filter(({ kind }) => isMutatingKind(kind))
  mutatingPolicies.set(deployment, policies)
  return policies
}

/** Undefined for a URL without a range, which runs the policies that it names. */
function readShare(
  c: ReviewContext,
  { selector }: StaleWebhook,
  { deployment, hash }: ReviewOptions,
): StaleWebhook | undefined {
  const { scope, granted } = c.get('call')
  const { namespace } = c.get('request')
  const names = listMutating(deployment)
    .filter(
      (each) =>
        POLICY_SCOPES[each.kind] === scope &&
        (each.namespace ?? namespace) === namespace &&
        granted?.has(policyKey(each)),
    )
    .map(({ name }) => name)
  const share = findShare(c.get('url'), names, hash)
  return share && { selector, hasOtherSelectors: false, share }
}

/**
 * Works out which of the MutatingPolicies in `names` a stale webhook has to run, from the range of
 * names in its URL. Undefined if the URL has no range.
 */
export function findShare(
  { policies: named, hashes = '' }: { policies: readonly string[]; hashes: string | undefined },
  names: readonly string[],
  hash: HashPort,
): WebhookShare | undefined {
  const range = parseUrlRange(hashes)
  if (range === undefined) return undefined
  const { isFirst, next, isReinvoked } = range
  const from = isFirst ? '' : (named[0] ?? '')
  const includes = (name: string) => name >= from && (next === undefined || name < next)
  const others = toHex(hash.sha256(utf8(describeNames(names.filter((name) => !includes(name))))))
  const mayHaveLost =
    named.some((name) => !names.includes(name)) && !others.startsWith(range.others)
  return { includes, isReinvoked, mayHaveLost }
}
