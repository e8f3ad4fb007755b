import { applyPatch } from '#shared/admission/patch.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { AppliedPolicy, Engine, EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'

/** Deadline for evaluating one object, milliseconds. */
const TIMEOUT_MS = 30_000
const CLUSTER = 'test'

/** The result of each policy that applies to an object. */
export type Verdicts = readonly AppliedPolicy[]

/** Evaluates requests with the real engine, as the `ivpol` and `nivpol` webhooks would. */
export class TestEngine {
  readonly #engine: Engine
  readonly #scopes: readonly EngineCall['scope'][]
  readonly #signal: AbortSignal

  constructor(
    policies: readonly CompiledPolicy[],
    options: Omit<EngineOptions, 'policies' | 'outcomes'>,
    signal: AbortSignal,
  ) {
    this.#engine = createEngine({
      ...options,
      policies,
      outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    })
    const isNamespaced = (policy: CompiledPolicy) => policy.namespace !== undefined
    this.#scopes = [
      ...(policies.every(isNamespaced) ? [] : (['ivpol'] as const)),
      ...(policies.some(isNamespaced) ? (['nivpol'] as const) : []),
    ]
    this.#signal = signal
  }

  /** Runs the validate phase; with `pin`, runs mutate first, as a cluster does. */
  async evaluate(request: AdmissionRequest, { pin }: { pin: boolean }): Promise<Verdicts> {
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(TIMEOUT_MS)])
    const calls = this.#scopes.map(
      (scope): EngineCall => ({ cluster: CLUSTER, scope, policies: [], signal }),
    )
    const final = pin ? await this.#pinned(request, calls) : request
    const decisions = await Promise.all(calls.map((call) => this.#engine.validate(final, call)))
    return decisions.flatMap(appliedIn)
  }

  async #pinned(
    request: AdmissionRequest,
    calls: readonly EngineCall[],
  ): Promise<AdmissionRequest> {
    let { object } = request
    for (const call of calls) {
      const { patch } = await this.#engine.mutate({ ...request, object }, call)
      if (object !== null) object = applyPatch(object, patch)
    }
    return { ...request, object }
  }
}

/** The per-policy results. Throws `INTERNAL` if the request itself failed, so there are none. */
function appliedIn({ applied, status }: EngineDecision): Verdicts {
  if (applied !== undefined) return applied()
  throw new AdmissionError('INTERNAL', status?.message ?? 'the policies returned no result')
}
