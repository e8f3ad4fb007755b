import type { TestOperation } from '#cli/common/test-file.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine, EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { matchesConstraints } from '#shared/policy/match.ts'
import { labelsIn, matchesNamespace } from '#shared/policy/selector.ts'
import { isOnTrial } from '#shared/policy/trial.ts'
import {
  type ClusterScope,
  type CompiledPolicy,
  isImagePolicy,
  isImageScope,
  POLICY_SCOPES,
  policyKey,
  policyKeys,
} from '#shared/policy/types.ts'
import { listAddedImages } from '#shared/seal/added-digests.ts'
import { abortAfter } from '#shared/timeout.ts'
import type { EvaluatedResource, Verdicts } from './compare.ts'
import type { Inputs } from './inputs.ts'
import { getNamespaceObject, toPayloadRequest, toTestRequest } from './requests.ts'

export type TestEngineOptions = Omit<EngineOptions, 'policies' | 'outcomes'>

/** The settings of a cluster that say where tags are pinned. */
export type PinSettings = Pick<EngineCall, 'pin'>

interface EvaluateOptions {
  operation: TestOperation
  /** The kind of the policies. */
  scope: ClusterScope
  /** The test's MutatingPolicies. As in a cluster, the other kinds are evaluated on their result. */
  mutating: readonly CompiledPolicy[]
  options: TestEngineOptions
  /** If this is set, images are pinned first, as the mutating webhook does it. */
  pinning: PinSettings | undefined
  signal: AbortSignal
}

/**
 * Evaluates each resource and each payload. As in Kyverno's CLI, payloads go to the policies with
 * `evaluation.mode: JSON`, and a ValidatingPolicy in that mode also takes resources as plain JSON.
 */
export async function evaluateAll(
  policies: readonly CompiledPolicy[],
  inputs: Inputs,
  { operation, scope, mutating, options, pinning, signal }: EvaluateOptions,
): Promise<EvaluatedResource[]> {
  const isValidating = scope === 'vpol'
  const mutations = new TestEngine(mutating, options, signal)
  const forRequests = policies
    .filter(({ mode }) => mode !== 'JSON')
    .map((each) => (pinning ? each : withoutTrialTags(each)))
  const forJson = policies
    .filter(({ mode }) => mode === 'JSON')
    .map(matchingEverything)
    .map(withoutTrialTags)
  const requests = new TestEngine(forRequests, options, signal)
  const payloads = new TestEngine(forJson, options, signal)
  // Kyverno's CLI sends an empty user. Tests of image policies have always had an administrator.
  const userInfo = inputs.userInfo ?? (scope === 'ivpol' ? undefined : {})
  const evaluated: EvaluatedResource[] = []
  for (const object of inputs.resources) {
    const sent = toTestRequest(object, operation, userInfo)
    const { request, decisions } = await mutations.mutate(sent)
    if (scope === 'mpol') {
      const applied = decisions.flatMap(appliedIn)
      const verdicts = [...applied, ...listSkipped(policies, applied, sent, inputs)]
      evaluated.push({ object, verdicts, mutated: request.object ?? object })
      continue
    }
    const verdicts = [...(await requests.evaluate(request, isValidating ? undefined : pinning))]
    if (isValidating) {
      verdicts.push(...listSkipped(forRequests, verdicts, request, inputs))
      if (forJson.length > 0) verdicts.push(...(await payloads.evaluate(toPayloadRequest(object))))
    }
    evaluated.push({ object, verdicts })
  }
  for (const { name, value: object } of inputs.payloads) {
    const request = toPayloadRequest(object)
    const verdicts = await payloads.evaluate(request)
    const skipped = isValidating ? listSkipped(forJson, verdicts, request, inputs) : []
    evaluated.push({ object, name, verdicts: [...verdicts, ...skipped] })
  }
  return evaluated
}

/** Kyverno reports `skip` where a policy's constraints match and its conditions do not. */
function listSkipped(
  policies: readonly CompiledPolicy[],
  verdicts: Verdicts,
  request: AdmissionRequest,
  { existing }: Inputs,
): Verdicts {
  const labels = labelsIn(getNamespaceObject(existing, request.namespace ?? ''))
  const skipped = policies.filter(
    (policy) =>
      policy.matchConditions.length > 0 &&
      !verdicts.some((each) => each.policy === policyKey(policy)) &&
      (policy.mode === 'JSON' || (policy.namespace ?? request.namespace) === request.namespace) &&
      matchesConstraints(policy.matchConstraints, request) &&
      matchesNamespace(policy.matchConstraints.namespaceSelector, request, labels),
  )
  const message = 'a match condition excludes this resource'
  return policyKeys(skipped).map((policy) => ({ policy, status: 'skip', message }))
}

// Without `pinning`, a tag has the result that Kyverno's CLI gives it. In a cluster, a tag that mutate
// leaves in a template or for a trial would be evaluated as if it were pinned.
const WANTS_DIGESTS: PinSettings = { pin: 'workloads' }

function withoutTrialTags(policy: CompiledPolicy): CompiledPolicy {
  return isOnTrial(policy) ? { ...policy, mutateDigest: false } : policy
}

/** Makes a JSON-mode policy match any payload; its match constraints only apply to requests. */
function matchingEverything(policy: CompiledPolicy): CompiledPolicy {
  const all = { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] }
  return { ...policy, matchConstraints: { resourceRules: [all], excludeResourceRules: [] } }
}

/** Deadline for evaluating one object, milliseconds. */
const TIMEOUT_MS = 30_000
const CLUSTER = 'test'

/** Evaluates requests with the real engine, as the policies' webhooks would. */
class TestEngine {
  readonly #engine: Engine
  readonly #scopes: readonly EngineCall['scope'][]
  readonly #signal: AbortSignal

  constructor(
    policies: readonly CompiledPolicy[],
    options: TestEngineOptions,
    signal: AbortSignal,
  ) {
    this.#engine = createEngine({
      ...options,
      policies,
      outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    })
    this.#scopes = [...new Set(policies.map(({ kind }) => POLICY_SCOPES[kind]))].sort()
    this.#signal = signal
  }

  /** Runs the validate phase; with `pinning`, runs mutate first, as a cluster does. */
  async evaluate(request: AdmissionRequest, pinning?: PinSettings): Promise<Verdicts> {
    const calls = this.#createCalls().map((call) => ({ ...call, ...(pinning ?? WANTS_DIGESTS) }))
    const final = pinning ? (await this.mutate(request, calls)).request : request
    const decisions = await Promise.all(calls.map((call) => this.#engine.validate(final, call)))
    return decisions.flatMap(appliedIn)
  }

  /** Runs the mutate phase, and returns the request with the patched object. */
  async mutate(request: AdmissionRequest, calls = this.#createCalls()) {
    let patched = request
    const decisions: EngineDecision[] = []
    for (const call of calls) {
      const decision = await this.#engine.mutate(patched, call)
      decisions.push(decision)
      const object = patched.object && applyPatch(patched.object, decision.patch)
      // No seal is made here, so the request itself says which digests were added.
      const added = isImageScope(call.scope) ? listAddedImages(patched.object, object) : []
      patched = { ...patched, object, addedDigests: [...(patched.addedDigests ?? []), ...added] }
    }
    return { request: patched, decisions }
  }

  #createCalls(): EngineCall[] {
    const signal = abortAfter(TIMEOUT_MS, this.#signal)
    return this.#scopes.map((scope) => ({
      cluster: CLUSTER,
      scope,
      policies: [],
      forCommand: { evaluatesEveryUpdate: true, triesAgain: true, listsUnmatched: true },
      signal,
    }))
  }
}

/** The per-policy results. Throws `INTERNAL` if the request itself failed, so there are none. */
function appliedIn({ applied, status }: EngineDecision): Verdicts {
  if (applied !== undefined) {
    // Kyverno reports a ValidatingPolicy that failurePolicy Ignore passed over as skipped.
    return applied().map((each) =>
      each.status === 'warn' && !isImagePolicy(each) ? { ...each, status: 'skip' } : each,
    )
  }
  throw new AdmissionError('INTERNAL', status?.message ?? 'the policies returned no result')
}
