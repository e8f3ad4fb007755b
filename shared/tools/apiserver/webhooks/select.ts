import { withMetadata } from '../../../json/fields.ts'
import { isReview, UNSENT_REVIEWS_MINOR } from '../../../policy/unlabelled.ts'
import { ADMISSION_GROUP } from '../api-version.ts'
import type { ServedResource } from '../catalog.ts'
import type { ChainContext, RequestAttributes } from '../context.ts'
import { toTimestamp } from '../generated.ts'
import type { RequestMatch } from '../match.ts'
import { matchRequest } from '../match.ts'
import { convertRequest } from '../review.ts'
import { forbidden, StatusError } from '../status.ts'
import type { ExpressionTrace } from '../trace.ts'
import { describeSkip } from '../verified-list.ts'
import type { Hook } from './hook.ts'

/** A webhook that matches, with the request in the version that it asked for. */
export interface HookInvocation {
  hook: Hook
  matched: ServedResource
  request: RequestAttributes
  step: Hook['step'] & { expressions?: readonly ExpressionTrace[] }
}

/** Applies rules, selectors and match conditions. Reports a webhook that is not to be called. */
export function selectHook(
  hook: Hook,
  request: RequestAttributes,
  context: ChainContext,
): HookInvocation | undefined {
  const match = matchHook(hook, request, context)
  if (!match.isMatch) {
    const { reason, mismatch } = match
    context.report({ ...hook.step, outcome: 'skipped', reason, mismatch })
    return undefined
  }
  const matched = match.resource
  const converted = convertRequest(matched, request, context)
  const result = hook.conditions?.evaluate(
    matched,
    addFieldsTime(hook, converted, context),
    context,
  )
  const step = { ...hook.step, ...(result && { expressions: result.expressions }) }
  if (result === undefined || result.outcome === 'match') {
    return { hook, matched, request: converted, step }
  }
  if (result.outcome === 'no-match') {
    const why = describeSkip(result.message, request.operation)
    context.report({ ...step, outcome: 'skipped', ...why })
    return undefined
  }
  const isIgnored = hook.failurePolicy === 'Ignore'
  const reason = `not called, because its match conditions failed: ${result.message}`
  context.report({ ...step, outcome: isIgnored ? 'ignored' : 'failed', reason })
  if (isIgnored) return undefined
  throw forbidden(request.resource.gvr, request.name, result.message)
}

/** Managed fields are not simulated, but the condition of the verified list reads their time. */
function addFieldsTime(hook: Hook, request: RequestAttributes, context: ChainContext) {
  if (!hook.readsFieldsTime || request.operation !== 'CREATE' || request.object === null)
    return request
  const managedFields = [{ operation: 'Update', time: toTimestamp(context.now()) }]
  return { ...request, object: withMetadata(request.object, { managedFields }) }
}

function matchHook(hook: Hook, request: RequestAttributes, context: ChainContext): RequestMatch {
  // Otherwise a broken webhook could prevent its own repair.
  if (request.resource.gvr.group === ADMISSION_GROUP) {
    const reason = 'webhooks are never called for admission configurations'
    return { isMatch: false, reason } as const
  }
  if (context.cluster.minor >= UNSENT_REVIEWS_MINOR && isReview(request.resource.gvr)) {
    const reason = `from Kubernetes 1.${UNSENT_REVIEWS_MINOR} on, webhooks are not called for token and access reviews`
    return { isMatch: false, reason } as const
  }
  try {
    return matchRequest(hook.criteria, request, context)
  } catch (thrown) {
    if (thrown instanceof StatusError) {
      const reason = `its namespaceSelector cannot be applied: ${thrown.message}`
      context.report({ ...hook.step, outcome: 'failed', reason })
    }
    throw thrown
  }
}
