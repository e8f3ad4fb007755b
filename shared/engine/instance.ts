import type { AdmissionRequest } from '../admission/types.ts'
import { Cache } from '../cache.ts'
import type { ContextPorts } from '../cluster/types.ts'
import { listIndexOutlines, loadIndexed, type PolicyIndex } from '../policy/policy-index.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import type { CompiledPolicy, PolicyOutline } from '../policy/types.ts'
import type { KeyRing } from '../seal/types.ts'
import type { Attestor } from '../signature/types.ts'
import { Resolver } from './host-calls/resolver.ts'
import type { KnownIndexes, Live } from './host-calls/types.ts'
import { createPolicySelector, type SelectPolicies } from './selection.ts'
import type { EngineCall } from './types.ts'

/**
 * Attestors built from expressions that one instance caches: few, since each may hold fields of
 * that size.
 */
const MAX_RESOLVED_ATTESTORS = 100

/** Images whose platforms one instance caches. Each takes up to a few kilobytes. */
const MAX_KNOWN_INDEXES = 1000

/** The policies and ports of an engine. */
export interface EngineOptions {
  /** A list is indexed when the first request comes. */
  policies: readonly CompiledPolicy[] | PolicyIndex
  /** Registry client and verifier, loaded with the first live verification. */
  live: () => Promise<Live>
  /** Cluster and HTTP access, loaded when a policy first uses it. Without it such calls fail. */
  context?: () => Promise<ContextPorts>
  /** Keys of the seal. Without them every validate call verifies live. */
  keyRing?: KeyRing
  outcomes: { onMissing: 'verify' | 'deny'; lifetimeMs: number }
  /**
   * If sealed or cached signatures pass a policy, its other attestors are not asked. That suits
   * admission, but no report on who has signed what.
   */
  skipsAttestors?: boolean
  /** Epoch milliseconds. */
  now: () => number
}

/** State shared by the requests of one instance: settled values only, nothing in flight. */
export interface InstanceState {
  options: Omit<EngineOptions, 'policies'> & { policies: readonly PolicyOutline[] }
  /** The distinct `expiresAt` of all exceptions, in epoch milliseconds. */
  exceptionEnds: readonly number[]
  /** Loads every policy, which an ordinary request must not need. */
  loadPolicies(): readonly CompiledPolicy[]
  select: SelectPolicies
  /** A new resolver for one request. */
  createResolver(
    call: Pick<EngineCall, 'cluster' | 'signal' | 'timeMs' | 'memory'>,
    request?: AdmissionRequest,
  ): Resolver
}

/** The policies whose constraints match an object, with those that an update need not pass. */
export interface SelectedPolicies {
  policies: readonly PreparedPolicy[]
  view: RequestView
  /** The request with the digests that were resolved for tags which stay as written. */
  pinned?: RequestView
}

/** One call of a webhook, with what it needs to answer. */
export interface EngineRun {
  call: EngineCall
  instance: InstanceState
  resolver: Resolver
  /** Collects what the call selects. It is present only if an exception may have to be warned of. */
  selected?: SelectedPolicies[] | undefined
  /** Collects the warnings of scans that run out. It is present only if somebody applies a workload. */
  timeWarnings?: string[] | undefined
}

const NO_CONTEXT = async (): Promise<ContextPorts> => ({})

/** The state that both phases of an engine share. */
export function createInstanceState(options: EngineOptions): InstanceState {
  const { policies, live, now, context = NO_CONTEXT } = options
  const resolved = new Cache<Attestor>(MAX_RESOLVED_ATTESTORS)
  const indexes: KnownIndexes = {
    platforms: new Cache(MAX_KNOWN_INDEXES),
    rejected: new Cache(MAX_KNOWN_INDEXES),
  }
  // Validate may need more signatures for the final object, and under `deny` it has only the seal.
  const skipsAttestors = options.skipsAttestors === true && options.outcomes.onMissing === 'verify'
  const isIndexed = 'groups' in policies
  const outlines = isIndexed ? listIndexOutlines(policies) : policies
  return {
    options: { ...options, policies: outlines },
    exceptionEnds: listExceptionEnds(outlines),
    loadPolicies: () => (isIndexed ? loadIndexed(policies) : policies),
    select: isIndexed ? createPolicySelector(policies) : selectFromList(policies),
    createResolver: ({ cluster, signal, timeMs, memory }, request) =>
      new Resolver({
        cluster,
        request,
        signal,
        timeMs,
        skipsAttestors,
        memory,
        live,
        resolved,
        indexes,
        context,
        now,
      }),
  }
}

function selectFromList(policies: readonly CompiledPolicy[]): SelectPolicies {
  let select: SelectPolicies | undefined
  return async (...question) => {
    if (select === undefined) {
      const index = await (await import('../policy/analysis/create-index.ts')).createPolicyIndex(
        policies,
      )
      select ??= createPolicySelector(index)
    }
    return select(...question)
  }
}

function listExceptionEnds(policies: readonly PolicyOutline[]): number[] {
  const exceptions = policies.flatMap((policy) => policy.exceptions)
  return [...new Set(exceptions.flatMap(({ expiresAt }) => expiresAt ?? []))]
}
