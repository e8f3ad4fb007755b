import type { Lease } from '#functions/adapters/kms/vault/login.ts'
import type { openLive } from '#functions/adapters/live.ts'
import { createKms, getFetch, type Platform } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { CreatePhase } from '#functions/middleware/check.ts'
import type { ReviewContext } from '#functions/middleware/decision.ts'
import { type Bindings, jsonReply, respond } from '#functions/middleware/http.ts'
import {
  type CheckQuestion,
  formatCheckResults,
  parseCheckQuestion,
} from '#shared/admission/dry-run/checks.ts'
import { hashCaller } from '#shared/admission/dry-run/report.ts'
import { admitted, denied, toReview } from '#shared/admission/response.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { createInstanceState, type InstanceState } from '#shared/engine/instance.ts'
import { AdmissionError } from '#shared/errors.ts'
import { once } from '#shared/lazy.ts'
import { type CompiledPolicy, isImageScope, policyId } from '#shared/policy/types.ts'
import { type Result, tryKeys, trySealingKey, trySecrets } from './keys.ts'
import {
  deniesPod,
  listOtherSigners,
  listOwnPolicies,
  listPolicyResults,
  selectWithSigners,
  toPodRequest,
  watchSignatures,
} from './policies.ts'
import { type CheckDebts, tryCountCheck } from './rate-limit.ts'
import { withEnds } from './time.ts'

export interface CheckServices {
  deployment: Deployment
  platform: Platform
  openLive: typeof openLive
  /** The state of the rate limit for checks. Each instance of a function has its own. */
  debts: CheckDebts
}

interface Check extends Pick<CheckServices, 'deployment' | 'platform' | 'openLive'> {
  c: ReviewContext
  question: CheckQuestion
  config: Config
  signal: AbortSignal
  permit: () => void
}

/**
 * Answers a check: evaluates the Pod in the dry-run Pod's annotation as a new instance would, and
 * returns the results as warnings. The dry-run Pod itself is not evaluated, so mutate leaves it as
 * it is, and validate denies it. A check is not a decision: it adds to no metric, and emits no
 * event.
 */
export async function answerCheck(
  c: ReviewContext,
  text: string,
  create: CreatePhase,
  services: CheckServices,
): Promise<Response> {
  const { phase, cluster, request } = c.var
  const results = (await runCheck(c, parseCheckQuestion(text), create, services)).map((each) => ({
    ...each,
    phase,
  }))
  services.platform.log({
    level: 'info',
    event: 'check',
    cluster: cluster.name,
    phase,
    namespace: request.namespace,
    results: results.filter(({ state }) => state !== 'ok'),
  })
  const warnings = formatCheckResults(hashCaller(c.req.path, services.platform.hash), results)
  const decision = phase === 'mutate' ? admitted() : denied('this Pod only asks for a check')
  return respond(jsonReply(JSON.stringify(toReview(request.uid, { ...decision, warnings }, phase))))
}

async function runCheck(
  c: ReviewContext,
  question: CheckQuestion,
  create: CreatePhase,
  { deployment, platform: base, openLive, debts }: CheckServices,
): Promise<Result[]> {
  const { phase, cluster, request, call, slot, deadline } = c.var
  const limited: Result[] = [{ type: 'call', name: '', state: 'limited' }]
  // `deploy` is exempt from the concurrency limit, because it limits its own checks and needs a
  // real result for each.
  if (slot.refused !== undefined && !c.env.trustedCaller) return limited
  const { now = Date.now } = base
  // A check counts against the rate limit only if it calls an outside service, and then only once.
  const limit: { isMet?: boolean } = c.env.trustedCaller ? { isMet: true } : {}
  const permit = () => {
    limit.isMet ??= tryCountCheck(debts, `${cluster.name} ${phase}`, now())
    if (!limit.isMet) throw new AdmissionError('TOO_MANY_REVIEWS', 'too many checks')
  }
  const config = { ...deployment.config, clusters: [cluster] }
  const { platform, close } = openCheckPlatform(config, base)
  const check = {
    c,
    question,
    config,
    deployment,
    platform,
    openLive,
    permit,
    signal: deadline.signal,
  }
  const own = listOwnPolicies(deployment.policies, call, request.namespace)
  const isImages = isImageScope(call.scope)
  // Under `onMissing: deny`, validate relies on the seal alone, so it has no keys or images to try.
  const used = isImages && phase === 'validate' && config.outcomes.onMissing === 'deny' ? [] : own
  const tried = question.keys
    ? [...tryKeys(used, check), ...(isImages ? [trySealingKey(check)] : []), ...trySecrets(check)]
    : []
  const others = listOtherSigners(deployment.policies, used, call)
  const results = (await Promise.all([evaluatePod(used, others, create, check), ...tried])).flat()
  await close(deadline.signal)
  if (limit.isMet === false) return limited
  return [{ type: 'call', name: '', state: 'ok' }, ...describeBundle(c.env), ...results]
}

/** Says whether the policies are from a bundle. The reason names policies and keys, so only `deploy` gets it. */
function describeBundle({ sequence, isFallback, bundleError, trustedCaller }: Bindings): Result[] {
  if (!isFallback) return sequence === undefined ? [] : [{ type: 'bundle', name: '', state: 'ok' }]
  const { code = 'POLICY_BUNDLE_UNAVAILABLE', message } = bundleError ?? {}
  return [{ type: 'bundle', name: '', state: 'error', code, ...(trustedCaller && { message }) }]
}

async function evaluatePod(
  own: readonly CompiledPolicy[],
  others: readonly CompiledPolicy[],
  create: CreatePhase,
  { c, question, config, deployment, platform, openLive, permit }: Check,
): Promise<Result[]> {
  const { request: asking, call, phase, deadline } = c.var
  const request = toPodRequest(asking, question)
  const isForeign = request.namespace !== asking.namespace
  const isSelected = call.policies.length > 0 || c.env.trustedCaller === true
  const asker = { isForeign, isSelected }
  const { policies, withheld, signers } = selectWithSigners(own, others, question, asker)
  const signed = new Set<string>()
  const instance = createInstanceState({
    policies: [...policies, ...signers],
    live: once(async () => {
      permit()
      const opened = await openLive(config, platform, createKms(platform), () => deployment)
      const live = watchSignatures(opened, signed)
      const { openPullSecrets: _, ...withoutPullSecrets } = live
      return isForeign ? withoutPullSecrets : live
    }),
    context: once(async () => {
      permit()
      const { createContextPorts } = await import('#functions/adapters/cluster-access.ts')
      return createContextPorts(config, platform)
    }),
    outcomes: { onMissing: 'verify', lifetimeMs: 0 },
    now: platform.now ?? Date.now,
  })
  // Validate gets no seal here, so it verifies the images itself, which tests its own permissions.
  const unsealed =
    phase === 'validate' && ({ pin: 'nothing', forCommand: { standsInForMutate: true } } as const)
  const evaluate = (on: InstanceState) =>
    create(on)(request, { ...call, stale: undefined, ...unsealed })
  const toResults = (some: readonly CompiledPolicy[], result: Pick<Result, 'state' | 'code'>) =>
    some.map((policy): Result => ({ type: 'policy', name: policyId(policy), ...result }))
  const evaluated = await deadline.race(evaluate(instance)).then(
    (decision) => listPolicyResults(decision, policies, signed),
    () => toResults(policies, { state: 'error', code: 'DEADLINE_EXCEEDED' }),
  )
  // The verdicts stand if no time is left to look ahead.
  const foreseen = await deadline
    .race(withEnds(evaluated, policies, instance, evaluate))
    .catch(() => evaluated)
  const mark = (result: Result) =>
    c.var.cluster.mode !== 'audit' && deniesPod(result, policies)
      ? { ...result, effect: 'deny' }
      : result
  return [...foreseen.map(mark), ...toResults(withheld, { state: 'withheld' })]
}

/**
 * A platform for one check. Whatever is made from it starts without a cache, a token or an open
 * circuit breaker, and shares none with the reviews. It logs nothing, since alarms read the log.
 */
function openCheckPlatform(config: Config, base: Platform) {
  const { secrets: _, ...rest } = base
  const leases: Lease[] = []
  const platform = withSecrets<Platform>(config, {
    ...rest,
    log: () => undefined,
    sharesQuestions: false,
    onVaultLogin: (lease) => leases.push(lease),
  })
  /** Gives back the tokens that Vault has issued for the check. It never rejects. */
  const close = async (signal: AbortSignal) => {
    const { vault } = config.kms
    if (vault === undefined || leases.length === 0) return
    const { logOut } = await import('#functions/adapters/kms/vault/login.ts')
    const connected = { ...platform, fetch: getFetch(platform) }
    await Promise.all(leases.map((lease) => logOut(vault, lease, connected, signal)))
  }
  return { platform, close }
}
