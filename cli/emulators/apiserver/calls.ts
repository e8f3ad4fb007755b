import { parseReview } from '#shared/admission/review.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { HookReply } from '#shared/tools/apiserver/webhook-client.ts'
import {
  type AcceptedResponse,
  readAcceptedResponse,
} from '#shared/tools/apiserver/webhooks/accepted.ts'

/** Where in the chain a call was made; `reinvoke` is the second and last round of a mutating webhook. */
export type ChainStage = 'mutate' | 'reinvoke' | 'validate'

/** One webhook call, with everything that went over the wire. */
export interface WebhookCall {
  phase: ChainStage
  webhook: string
  request: AdmissionRequest
  /** The answer once it passed the API server's checks. */
  response?: AcceptedResponse
  /** The decoded patch; empty when nothing was to be changed. */
  patch: AcceptedResponse['patch']
  /** Why the call failed. */
  failure?: string
  ms: number
  /** By how much each counter of `meter` grew during the call. */
  used: MeterReading
}

/** The calls of a trace that went over the network: those whose reply has a reading. */
export function listCalls(
  steps: readonly TraceStep[],
  readings: ReadonlyMap<HookReply, MeterReading>,
): WebhookCall[] {
  return steps.flatMap(({ name, round, outcome, reason, ms, call }): WebhookCall[] => {
    const sent = call?.exchanges[0]?.call
    const reply = call?.exchanges.at(-1)?.reply
    const used = reply && readings.get(reply)
    if (!sent?.review || !reply || !used) return []
    const request = parseReview(sent.review)
    const phase: ChainStage = round === 1 ? 'reinvoke' : sent.phase
    const made = { phase, webhook: name, request, ms, used }
    if (reply.type !== 'response' || outcome === 'failed' || outcome === 'ignored') {
      return [{ ...made, patch: [], failure: reason }]
    }
    const response = readAcceptedResponse(reply.body, request.uid, sent.phase)
    return [{ ...made, response, patch: response.patch }]
  })
}

/** Counters by name, such as the requests that a registry has received. */
export type MeterReading = Readonly<Record<string, number>>

/** The result of `work`, and by how much each counter grew in the meantime. */
export async function measure<T>(
  meter: (() => MeterReading) | undefined,
  work: () => Promise<T>,
): Promise<[T, MeterReading]> {
  const before = meter?.() ?? {}
  const result = await work()
  const after = Object.entries(meter?.() ?? {})
  return [result, Object.fromEntries(after.map(([name, n]) => [name, n - (before[name] ?? 0)]))]
}
