import type { AdmissionRequest } from '../../admission/types.ts'
import { matchRequest } from '../../chain/match.ts'
import { convertedTo } from '../../chain/review.ts'
import { createIsolate, type Isolate } from '../../engine/isolate.ts'
import type { EngineCall } from '../../engine/types.ts'
import type { JsonObject } from '../../json.ts'
import { SEAL_TTL_MS } from '../../limits/seal.ts'
import { type CompiledPolicy, policyKey } from '../../policy/types.ts'
import { BREAK_GLASS_LABEL } from '../../webhook/safe-namespaces.ts'
import type { JudgedRequest } from '../ports.ts'
import { DoubtingLedger, NO_REGISTRY } from './doubts.ts'
import { examine } from './examine.ts'
import { lookupsIn } from './lookups.ts'
import { undecidedSelector } from './matching.ts'
import { pinRequest } from './pinning.ts'
import type { EngineRun, ImageOutcome, ImageSettings } from './types.ts'
import { admissionRequest, type ImageWebhook, reachOf } from './webhooks.ts'

/** What all requests of a scan share. */
export interface ImageDeployment {
  settings: ImageSettings
  webhooks: readonly ImageWebhook[]
  select: Isolate['select']
}

interface RequestOutcomes {
  outcomes: { policy: CompiledPolicy; outcome: ImageOutcome; request: AdmissionRequest }[]
  pinned?: JsonObject
}

/** Takes a request through mutate and validate. Policies whose constraints do not match say nothing. */
export async function admitImages(
  asked: JudgedRequest,
  deployment: ImageDeployment,
): Promise<RequestOutcomes> {
  const called = calledWebhooks(asked, deployment.webhooks)
  // An update keeps its digests even under policies that match only CREATE.
  if (called.length === 0 && asked.request.operation !== 'UPDATE') return { outcomes: [] }
  const sent = admissionRequest(asked.request.resource, asked.request)
  const reach = reachOf(sent, asked, deployment.settings.cluster)
  const start = engineFor(asked, deployment)
  const outcomes: RequestOutcomes['outcomes'] = []
  if (reach !== 'called' && reach !== 'assumed') {
    const outcome = reach === 'unknown' ? undecidedSelector(sent.namespace) : reach
    for (const { route, resource } of called) {
      const selected = await deployment.select(
        { ...sent, resource: resource.gvr },
        start(route).call,
      )
      outcomes.push(...selected.map(({ policy }) => ({ policy, outcome, request: sent })))
    }
    return { outcomes }
  }
  const { known, judged, unresolved, missing } = await pinRequest(sent, start({ scope: 'ivpol' }))
  for (const { route, resource } of called) {
    const converted = convertedTo(
      resource,
      { ...asked.request, object: judged.object },
      asked.context,
    )
    const request =
      resource === asked.request.resource ? judged : admissionRequest(resource, converted)
    const run = start(route)
    const ledger = new DoubtingLedger(run, unresolved)
    const found = await examine({ ...run, ledger, missing, view: ledger.viewOf(request) })
    for (const [policy, outcome] of found) outcomes.push({ policy, outcome, request: judged })
  }
  if (
    reach === 'assumed' &&
    outcomes.some(({ policy, outcome }) => asked.asks(policyKey(policy)) && hasFailed(outcome))
  ) {
    asked.context.assume(`namespaces that are not given have no label ${BREAK_GLASS_LABEL}`)
  }
  return { outcomes, ...(known !== sent && known.object !== null && { pinned: known.object }) }
}

function calledWebhooks(
  { request, context, asks }: JudgedRequest,
  webhooks: readonly ImageWebhook[],
) {
  return webhooks.flatMap(({ route, keys, criteria, bootstrap }) => {
    if (!keys.some((key) => asks(key))) return []
    const match = matchRequest(criteria, request, context)
    if (!match.isMatch) return []
    const { resource } = match
    return bootstrap?.evaluate(resource, request, context).outcome === 'no-match'
      ? []
      : [{ route, resource }]
  })
}

function hasFailed(outcome: ImageOutcome): boolean {
  return 'checks' in outcome && outcome.checks.some(({ status }) => status === 'failed')
}

const NO_DEADLINE = new AbortController().signal

/** Starts calls of an engine whose cluster is the request's. */
function engineFor(
  asked: JudgedRequest,
  { settings, select }: ImageDeployment,
): (route: ImageWebhook['route']) => EngineRun {
  const { services, now, cluster } = settings
  const client = { session: () => lookupsIn(asked.context.cluster) }
  const ports = createIsolate({
    policies: [],
    live: async () => services?.live ?? Promise.reject(new TypeError(NO_REGISTRY)),
    context: async () => ({
      cluster: () => client,
      ...(services?.http && { http: services.http }),
    }),
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now: () => now,
  })
  const isolate = { ...ports, select }
  const signal = services?.deadline() ?? NO_DEADLINE
  const enabled = cluster?.exceptions && { exceptions: new Set(cluster.exceptions) }
  return (route) => {
    const call: EngineCall = { cluster: 'scan', policies: [], signal, ...enabled, ...route }
    return { asked, settings, isolate, call, inquiry: isolate.inquiryFor(call) }
  }
}
