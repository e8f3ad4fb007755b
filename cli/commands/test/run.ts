import { toDiagnostic } from '#cli/config/policy-files.ts'
import { countErrors } from '#cli/files/read.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine, EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { isPolicyKind, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { isJsonMode } from '#shared/policy/document/schema.ts'
import { Diagnostics, own } from '#shared/policy/document/shape.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { readTest, type TestDocument } from './document.ts'
import { type Inputs, readInputs } from './inputs.ts'
import type { Verdicts } from './judge.ts'
import { compareResult, isForOtherKind, type JudgedResource, type Row } from './judge.ts'
import { toCreateRequest, toPayloadRequest } from './requests.ts'

export interface TestRun {
  file: string
  title: string
  rows: readonly Row[]
  /** Number of expected results ignored because they refer to other kinds of policies. */
  others: number
  /** Why it could not be run at all. */
  error?: string
  /** The name is that of the member in `-o json`. */
  faults?: readonly Diagnostic[]
}

export interface RunOptions {
  /** Policy loader options from the config: keys, logins and trusted roots. */
  load: LoadOptions
  engine: (
    test: TestDocument,
    inputs: Inputs,
  ) => Promise<Omit<EngineOptions, 'policies' | 'outcomes'>>
  /** Images are pinned first, as the mutating webhook does it. */
  pin: boolean
  strict: boolean
  signal: AbortSignal
  /** Gets a line for each file of a test that is left out. */
  warn: (note: string) => void
}

/** Runs one test file. Errors in it or its inputs are returned in `error`, not thrown. */
export async function runTest(file: string, options: RunOptions): Promise<TestRun> {
  let title = file
  try {
    const test = await readTest(file)
    title = test.title
    const rows = await evaluateTest(test, options)
    return { file, title, ...rows }
  } catch (thrown) {
    const { message, errors } = toAdmissionError(thrown, 'running the test')
    return {
      file,
      title,
      rows: [],
      others: 0,
      error: message,
      ...(errors.length > 0 && { faults: errors }),
    }
  }
}

async function evaluateTest(
  test: TestDocument,
  { load, engine, pin, strict, signal, warn }: RunOptions,
): Promise<Pick<TestRun, 'rows' | 'others' | 'error'>> {
  const inputs = await readInputs(test, warn)
  const found = classifyPolicies(inputs)
  const options = await engine(test, inputs)
  const policies = await loadTestPolicies(inputs, { ...load, now: options.now() })
  const judged = await judgeAll(
    policies,
    inputs,
    found.json,
    (chosen) => new TestEngine(chosen, options, signal),
    { pin },
  )
  const keys = [...new Set(policies.map(policyKey))]
  const evaluation = { keys, others: found.others, unscored: found.unscored, judged, strict }
  const results = test.results ?? []
  const ours = results.filter((result) => !isForOtherKind(result, evaluation))
  const others = results.length - ours.length
  const rows = ours.flatMap((result) => compareResult(result, evaluation))
  if (rows.length > 0 || (others > 0 && policies.length === 0)) return { rows, others }
  const error = 'the test has no expected result for an image policy, so it could never fail'
  return { rows, others, error }
}

/** Loads the test's image policies; an error in any of them fails the test. */
async function loadTestPolicies(
  inputs: Inputs,
  load: LoadOptions,
): Promise<readonly CompiledPolicy[]> {
  const { policies, errors } = await loadPolicies(inputs.policies, {
    ...load,
    ignoreOtherKinds: true,
    jsonMode: true,
    // The Kyverno CLI also puts a namespaced policy without a namespace into `default`.
    defaultNamespace: load.defaultNamespace ?? 'default',
  })
  if (errors.length === 0) return policies
  const message = `${countErrors(errors)} in its policies`
  throw new AdmissionError('POLICY_INVALID', message, { errors: errors.map(toDiagnostic) })
}

/**
 * Evaluates each resource against the Kubernetes-mode policies, and the payload against those with
 * `evaluation.mode: JSON`.
 */
async function judgeAll(
  policies: readonly CompiledPolicy[],
  { resources, payload, userInfo }: Inputs,
  json: ReadonlySet<string>,
  engineOf: (policies: readonly CompiledPolicy[]) => TestEngine,
  how: { pin: boolean },
): Promise<JudgedResource[]> {
  const isJson = (policy: CompiledPolicy) => json.has(policyKey(policy))
  const engine = engineOf(policies.filter((policy) => !isJson(policy)))
  const judged: JudgedResource[] = []
  for (const object of resources) {
    const request = toCreateRequest(object, userInfo)
    judged.push({ object, verdicts: await engine.evaluate(request, how) })
  }
  if (payload !== undefined) {
    const { name, value: object } = payload
    const payloads = engineOf(policies.filter(isJson).map(matchingEverything))
    const verdicts = await payloads.evaluate(toPayloadRequest(object), { pin: false })
    judged.push({ object, name, verdicts })
  }
  return judged
}

/** Makes a JSON-mode policy match any payload; its match constraints only apply to requests. */
function matchingEverything(policy: CompiledPolicy): CompiledPolicy {
  const all = { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] }
  return { ...policy, matchConstraints: { resourceRules: [all], excludeResourceRules: [] } }
}

/** Keys of JSON-mode, unscored and non-image policies, which compiled policies do not record. */
function classifyPolicies({ policies }: Inputs) {
  const json = new Set<string>()
  const unscored = new Set<string>()
  const others = new Set<string>()
  for (const { text } of policies) {
    for (const document of readDocuments(text).documents) {
      for (const { value } of listObjects(document, new Diagnostics())) {
        const key = getKey(value)
        if (key === undefined) continue
        if (!isOurs(value)) others.add(key)
        else if (isJsonMode(value)) json.add(key)
        if (isOurs(value) && !isScored(value)) unscored.add(key)
      }
    }
  }
  return { json, unscored, others }
}

function isOurs(value: Record<string, unknown>): boolean {
  const kind = own(value, 'kind')
  const isGroup = String(own(value, 'apiVersion')).startsWith(`${POLICY_GROUP}/`)
  return isGroup && typeof kind === 'string' && isPolicyKind(kind)
}

function isScored(value: Record<string, unknown>): boolean {
  const metadata = own(value, 'metadata')
  const annotations = isRecord(metadata) ? own(metadata, 'annotations') : undefined
  return !isRecord(annotations) || own(annotations, 'policies.kyverno.io/scored') !== 'false'
}

function getKey(value: Record<string, unknown>): string | undefined {
  const metadata = own(value, 'metadata')
  const name = isRecord(metadata) ? own(metadata, 'name') : undefined
  if (!isRecord(metadata) || typeof name !== 'string') return undefined
  if (own(value, 'kind') !== 'NamespacedImageValidatingPolicy') return name
  const namespace = own(metadata, 'namespace')
  return `${typeof namespace === 'string' ? namespace : 'default'}/${name}`
}

/** Deadline for evaluating one object, milliseconds. */
const TIMEOUT_MS = 30_000
const CLUSTER = 'test'

/** Evaluates requests with the real engine, as the `ivpol` and `nivpol` webhooks would. */
class TestEngine {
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
