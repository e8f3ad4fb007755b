import pLimit from 'p-limit'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { AddressPolicy } from '#shared/http/address.ts'
import { type CallContext, withoutLimits } from '#shared/http/context.ts'
import { createGuardedFetch, type GuardedFetch } from '#shared/http/fetch.ts'
import { MAX_CONCURRENT_CALLS } from '#shared/limits/registry.ts'
import { MIB } from '#shared/limits/units.ts'
import { REGISTRY_CODES } from '#shared/registry/errors.ts'

/** One request, milliseconds: enough for an index of 25 MB at 4 Mbit/s. */
const CHART_CALL_TIMEOUT_MS = 60_000

/** The requests of one scan added up, minutes. */
const MAX_CALLING_MINUTES = 20

/** All responses of one scan, bytes: indexes and archives are held until it ends. */
const MAX_DOWNLOADED_BYTES = 512 * MIB

export interface ChartNetwork {
  fetch: GuardedFetch
  context: CallContext
}

/** The calls of one scan, which share its limits. */
export function createChartNetwork(addresses: AddressPolicy, signal: AbortSignal): ChartNetwork {
  const guarded = createGuardedFetch({
    fetch: nodeFetch,
    now: Date.now,
    random: Math.random,
    codes: REGISTRY_CODES,
    addresses,
    callTimeoutMs: CHART_CALL_TIMEOUT_MS,
  })
  const limit = pLimit(MAX_CONCURRENT_CALLS)
  // Behind a firewall that drops packets, each chart of a host would wait for its own timeout.
  const silent = new Map<string, AdmissionError>()
  let [bytes, ms] = [0, 0]
  const spend = (count = 0) => {
    bytes += count
    if (bytes > MAX_DOWNLOADED_BYTES) throw overBudget(`${MAX_DOWNLOADED_BYTES / MIB} MiB`)
    if (ms > MAX_CALLING_MINUTES * 60_000) throw overBudget(`${MAX_CALLING_MINUTES} minutes`)
  }
  const call: GuardedFetch = async (request, context) => {
    const earlier = silent.get(request.url.origin)
    if (earlier) throw earlier
    const start = performance.now()
    try {
      return await guarded(request, context)
    } catch (thrown) {
      if (thrown instanceof AdmissionError && thrown.reason === 'timeout')
        silent.set(request.url.origin, thrown)
      throw thrown
    } finally {
      ms += performance.now() - start
    }
  }
  return {
    fetch: (request, context) => limit(call, request, context),
    context: { ...withoutLimits(signal), onRequest: spend, onBytes: spend },
  }
}

function overBudget(budget: string): AdmissionError {
  const message = `the downloads of this scan took more than ${budget}: scan fewer folders at once`
  return new AdmissionError('REGISTRY_BUDGET_SPENT', message)
}
