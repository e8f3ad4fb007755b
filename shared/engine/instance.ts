import type { AdmissionRequest } from '../admission/types.ts'
import { Cache } from '../cache.ts'
import type { ContextPorts } from '../cluster/types.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import type { KeyRing } from '../seal/types.ts'
import type { Attestor } from '../signature/types.ts'
import { Resolver } from './host-calls/resolver.ts'
import type { Live } from './host-calls/types.ts'
import { createPolicySelector } from './selection.ts'
import type { EngineCall } from './types.ts'

/**
 * Attestors built from expressions that one instance caches: few, since each may hold fields of
 * that size.
 */
const MAX_RESOLVED_ATTESTORS = 100

/** The policies and ports of an engine. */
export interface EngineOptions {
  policies: readonly CompiledPolicy[]
  /** Registry client and verifier, loaded with the first live verification. */
  live: () => Promise<Live>
  /** Cluster and HTTP access, loaded when a policy first uses it. Without it such calls fail. */
  context?: () => Promise<ContextPorts>
  /** Keys of the seal. Without them every validate call verifies live. */
  keyRing?: KeyRing
  outcomes: { onMissing: 'verify' | 'deny'; lifetimeMs: number }
  /** Epoch milliseconds. */
  now: () => number
}

/** State shared by the requests of one instance: settled values only, nothing in flight. */
export interface InstanceState {
  options: EngineOptions
  /** The prepared policies whose `matchConstraints` match the request. */
  select(request: AdmissionRequest, call: EngineCall): Promise<PreparedPolicy[]>
  /** A new resolver for one request. */
  createResolver(
    call: Pick<EngineCall, 'cluster' | 'signal' | 'timeMs' | 'memory'>,
    request?: AdmissionRequest,
  ): Resolver
}

/** One call of a webhook, with what it needs to answer. */
export interface EngineRun {
  call: EngineCall
  instance: InstanceState
  resolver: Resolver
}

const NO_CONTEXT = async (): Promise<ContextPorts> => ({})

/** The state that both phases of an engine share. */
export function createInstanceState(options: EngineOptions): InstanceState {
  const { live, now, context = NO_CONTEXT } = options
  const resolved = new Cache<Attestor>(MAX_RESOLVED_ATTESTORS)
  return {
    options,
    select: createPolicySelector(options.policies),
    createResolver: ({ cluster, signal, timeMs, memory }, request) =>
      new Resolver({ cluster, request, signal, timeMs, memory, live, resolved, context, now }),
  }
}
