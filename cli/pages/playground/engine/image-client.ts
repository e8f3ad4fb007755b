import { toReview } from '#shared/admission/response.ts'
import { parseReview } from '#shared/admission/review.ts'
import type { InputError } from '#shared/apiserver/source.ts'
import type { HookCall, HookReply, WebhookClient } from '#shared/apiserver/webhook-client.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'

const BY = 'Countersign in this page'
const OFFLINE =
  'An image policy needs a registry or a cluster, which this page cannot reach. countersign simulate runs it in full.'

interface ImageWebhookClient {
  answer: WebhookClient
  startRequest(): void
  notes(): InputError[]
}

/** Responds with Countersign's engine, unless a policy needs a registry or a cluster. */
export function createImageClient(
  policies: readonly CompiledPolicy[],
  now: number,
): ImageWebhookClient {
  let wasOffline = false
  // Validate would refuse the tags that mutate could not pin, which a cluster would not see.
  let isUnpinned = false
  return {
    async answer(call) {
      const reply = isUnpinned ? undefined : await offlineReply(call, policies, now)
      if (reply !== undefined) return reply
      wasOffline = true
      isUnpinned ||= call.phase === 'mutate'
      return { by: BY, type: 'unknown', reason: 'its policies need a registry or a cluster' }
    },
    startRequest() {
      isUnpinned = false
    },
    notes: () => (wasOffline ? [{ message: OFFLINE }] : []),
  }
}

async function offlineReply(
  call: HookCall,
  policies: readonly CompiledPolicy[],
  now: number,
): Promise<HookReply | undefined> {
  let hasReachedOut = false
  const outside = async (): Promise<never> => {
    hasReachedOut = true
    throw new Error(OFFLINE)
  }
  const engine = createEngine({
    policies,
    live: outside,
    context: outside,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: () => now,
  })
  const request = parseReview(call.review ?? null)
  const decision = await engine[call.phase](request, routeOf(call))
  if (hasReachedOut) return undefined
  const body = JSON.stringify(toReview(request.uid, decision, call.phase))
  const headers = { 'content-type': 'application/json' }
  return { by: BY, type: 'response', status: 200, headers, body, ms: 0 }
}

/** The path is `/<scope>/<phase>/<policy>…`. */
function routeOf({ url }: HookCall): EngineCall {
  const [, scope, , ...policies] = new URL(url).pathname.split('/')
  const { signal } = new AbortController()
  return { cluster: 'playground', scope: scope === 'nivpol' ? scope : 'ivpol', policies, signal }
}
