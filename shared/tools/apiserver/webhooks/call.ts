import { fromBase64 } from '../../../bytes.ts'
import { stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject } from '../../../json.ts'
import { AUDIT_FINDINGS, AUDIT_MODE } from '../../../policy/decide.ts'
import { toEncoded } from '../encode.ts'
import { generateUid } from '../generated.ts'
import { reviewRequest } from '../review.ts'
import { badRequest, internalError, StatusError } from '../status.ts'
import type { StepReport } from '../trace.ts'
import type { HookCall } from '../webhook-client.ts'
import { ALLOWANCE_SPENT } from './allowance.ts'
import { CallFailure } from './failure.ts'
import type { Hook, HookContext } from './hook.ts'
import { HookClient } from './http.ts'
import { readOperations } from './patch.ts'
import { type HookResponse, readResponse } from './response.ts'
import type { HookInvocation } from './select.ts'

/** How a call ended, after its failure policy. Nothing of it is recorded yet. */
export interface HookOutcome {
  hook: Hook
  step: StepReport & { ms: number }
  response?: HookResponse
  /** The patch that is to be applied. */
  operations?: readonly JsonObject[]
  refusal?: StatusError
}

type Ending = Pick<StepReport, 'outcome' | 'reason'> & Omit<HookOutcome, 'hook' | 'step'>

/** Sends one review and interprets the answer. */
export async function callHook(
  invocation: HookInvocation,
  round: 0 | 1,
  context: HookContext,
): Promise<HookOutcome> {
  const { hook, matched, request } = invocation
  const { failurePolicy, timeoutSeconds } = hook
  const client = new HookClient(context.allowance.metered(context.answer))
  const ending = await ask(invocation, round, client, context).catch((thrown) =>
    failed(hook, thrown),
  )
  const { ms, exchanges } = client
  const { outcome, reason, ...rest } = ms < context.remainingMs() ? ending : OUT_OF_TIME
  const warnings = rest.response?.warnings ?? []
  const conversion = matched === request.resource ? '' : ` (matched as ${matched.gvr.version})`
  const step = {
    ...invocation.step,
    outcome,
    reason: reason + conversion,
    ms,
    ...(warnings.length > 0 && { warnings }),
    call: { failurePolicy, timeoutSeconds, exchanges },
  }
  return { hook, step, ...rest }
}

const OUT_OF_TIME: Ending = {
  outcome: 'failed',
  reason: 'the whole request ran out of time during this call, and failurePolicy does not apply',
}

async function ask(
  { hook, matched, request }: HookInvocation,
  round: 0 | 1,
  client: HookClient,
  context: HookContext,
): Promise<Ending> {
  const { name, configuration, phase, isService, caBundle, sideEffects } = hook
  if (request.dryRun && sideEffects !== 'None' && sideEffects !== 'NoneOnDryRun') {
    const refusal = badRequest(`admission webhook "${name}" does not support dry run`)
    return {
      outcome: 'failed',
      reason: `sideEffects ${sideEffects} does not allow a dry run`,
      refusal,
    }
  }
  checkAuthority(caBundle)
  if (context.allowance.isSpent) return { outcome: 'unknown', reason: ALLOWANCE_SPENT }
  const uid = generateUid(context)
  const apiVersion = hook.reviewVersion
  const timeoutMs = Math.min(hook.timeoutSeconds * 1000, context.remainingMs())
  const sent = toEncoded({ uid, ...reviewRequest(matched, request) })
  const call: HookCall = {
    webhook: name,
    configuration,
    phase,
    round,
    url: `${hook.url}?timeout=${Math.ceil(timeoutMs / 1000)}s`,
    isService,
    caBundle,
    sideEffects,
    review: { kind: 'AdmissionReview', apiVersion, request: sent },
    timeoutMs,
  }
  const reply = await client.post(call)
  if (reply.type === 'unknown') return { outcome: 'unknown', reason: reply.reason }
  const response = readResponse(reply.body, { uid, phase, apiVersion })
  return { response, ...(response.allowed ? allowed(hook, response) : denied(hook, response)) }
}

/** A placeholder that no CA injector has replaced fails every call before it is made. */
function checkAuthority(caBundle: string): void {
  const pem = new TextDecoder().decode(fromBase64(caBundle))
  if (pem === '' || pem.includes('-----BEGIN ')) return
  throw new CallFailure(
    'could not get REST client: unable to load root certificates: unable to parse bytes as PEM block',
  )
}

function allowed(hook: Hook, response: HookResponse): Ending {
  // Under Audit, only an annotation distinguishes a failed image policy from a passed one.
  const finding = response.auditAnnotations[AUDIT_MODE] ?? response.auditAnnotations[AUDIT_FINDINGS]
  try {
    const operations = readOperations(response)
    return finding
      ? { outcome: 'warned', reason: `allowed with a finding: ${finding}`, operations }
      : { outcome: 'passed', reason: 'allowed', operations }
  } catch (thrown) {
    return failed(hook, thrown)
  }
}

function denied({ name }: Hook, { status }: HookResponse): Ending {
  const reason = stringAt(status, 'reason')
  const said = stringAt(status, 'message') || reason
  const refusal = new StatusError({
    code: Math.max(Number(status.code ?? 0), 400),
    reason,
    message: `admission webhook "${name}" denied the request${said ? `: ${said}` : ' without explanation'}`,
    ...(isJsonObject(status.details) && { details: status.details }),
  })
  return { outcome: 'denied', reason: said || 'denied without explanation', refusal }
}

function failed({ name, failurePolicy }: Hook, thrown: unknown): Ending {
  if (!(thrown instanceof CallFailure)) throw thrown
  const reason = `${thrown.message} (failurePolicy is ${failurePolicy})`
  if (failurePolicy === 'Ignore') return { outcome: 'ignored', reason }
  const refusal = internalError(`failed calling webhook "${name}": ${thrown.message}`)
  return { outcome: 'failed', reason, refusal }
}

/** Passes on an answer's warnings and audit annotations, those of a denial too. */
export function recordResponse({ hook, response }: HookOutcome, context: HookContext): void {
  for (const [key, value] of Object.entries(response?.auditAnnotations ?? {})) {
    context.annotate(`${hook.name}/${key}`, value)
  }
  for (const warning of response?.warnings ?? []) context.warn(warning)
}
