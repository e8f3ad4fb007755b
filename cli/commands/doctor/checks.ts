import { MutateErrors } from '#cli/common/explanation.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { type Diagnosis, fail, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { checkTls } from '#cli/common/webhooks/tls-check.ts'
import { TOKEN_VARIABLE } from '#cli/common/webhooks/token.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { explainRefusal } from '#shared/tools/fleet/inspect/functions/gateway-errors.ts'
import { describeUnlistedToken } from '#shared/tools/fleet/sync/token.ts'
import { Caller, Throttled, type TimedResponse } from './caller.ts'
import { checkDns, checkEgress, checkPlatform, checkUrl } from './connection.ts'
import { checkCoverage } from './coverage.ts'
import { buildRouteUrl, type Endpoint, listEndpoints, type Route } from './endpoints.ts'
import { checkImageEvaluated, NO_IMAGE } from './image.ts'
import { checkImageReview } from './image-review.ts'
import { checkLogins } from './logins.ts'
import { checkApplied, checkNames, checkRoutes } from './names.ts'
import { checkOrder } from './order.ts'
import { createImageReviewBody, createTestPod, getImage } from './pods.ts'
import { failForStatus, type Probe } from './probe.ts'
import {
  checkBodyLimit,
  checkLatency,
  checkMutate,
  checkOtherGroups,
  checkValidate,
} from './reviews.ts'
import type { ProbeTarget } from './types.ts'

/**
 * Clock skew that distorts seals and log times, milliseconds. The `Date` header has a resolution of
 * one second, so a smaller skew cannot be measured.
 */
const SKEW_WARN_MS = 5000
/** Clock skew at which services such as AWS may reject signed requests, milliseconds. */
const SKEW_FAIL_MS = 60_000

interface EndpointState {
  endpoint: Endpoint
  /** Appended to check names to distinguish endpoints; empty if there is only one. */
  suffix: string
  /** The failed check that rules out further calls to this endpoint. */
  failedCheck?: string
}

/**
 * Runs all checks in order. A check whose prerequisite failed is skipped with the reason; in
 * particular, the token is never sent to a host with an untrusted certificate.
 */
export async function runChecks(
  target: ProbeTarget,
  image: string | undefined,
): Promise<Diagnosis[]> {
  const endpoints = listEndpoints(target)
  const diagnoses: Diagnosis[] = []
  const states: EndpointState[] = []
  for (const endpoint of endpoints) {
    const suffix = endpoints.length === 1 ? '' : ` ${endpoint.routes.join('+')}`
    const found = await checkConnection(target, endpoint)
    diagnoses.push(...withSuffix(found, suffix))
    const failedCheck = found.find(({ status }) => status === 'fail')?.check
    states.push({ endpoint, suffix, ...(failedCheck !== undefined && { failedCheck }) })
    if (failedCheck === undefined) continue
    const left = ENDPOINT_CHECKS.filter((name) => !found.some(({ check }) => check === name))
    diagnoses.push(...withSuffix(skipChecks(failedCheck, suffix, left), suffix))
  }
  const caller = new Caller(target)
  try {
    await checkAccess(caller, target, { states, diagnoses })
    await checkFunctions({ caller, target, mutateErrors: new MutateErrors() }, image, {
      states,
      diagnoses,
    })
  } catch (thrown) {
    diagnoses.push(diagnoseConnectionError(thrown))
  } finally {
    caller.close()
  }
  diagnoses.push(...checkPlatform(target))
  const hosts = states.flatMap(({ endpoint, failedCheck }) =>
    failedCheck === 'url' ? [] : endpoint,
  )
  return hosts.length === 0 ? diagnoses : [...diagnoses, checkEgress(target, hosts)]
}

/** The checks of an endpoint, in the order they are made. */
const ENDPOINT_CHECKS = ['dns', 'tls', 'health', 'auth']

/** The checks that depend on each route. */
const ROUTE_CHECKS: Readonly<Record<Route, readonly string[]>> = {
  mutate: ['mutate'],
  validate: ['validate', 'policies', 'latency', 'clock', 'body'],
  'image-review': ['image-review', 'policies of image-review'],
}

async function checkConnection(target: ProbeTarget, endpoint: Endpoint): Promise<Diagnosis[]> {
  const url = checkUrl(target, endpoint)
  if (url.status === 'fail') return [url]
  const dns = await checkDns(endpoint, target)
  return dns.status === 'fail'
    ? [url, dns]
    : [url, dns, ...(await checkTls(target, endpoint.url)).diagnoses]
}

/**
 * Checks health and authentication. An endpoint that fails authentication gets no further calls.
 */
async function checkAccess(
  caller: Caller,
  target: ProbeTarget,
  { states, diagnoses }: { states: readonly EndpointState[]; diagnoses: Diagnosis[] },
): Promise<void> {
  for (const each of states) {
    if (each.failedCheck !== undefined) continue
    diagnoses.push(...withSuffix(await checkHealth(caller, each.endpoint), each.suffix))
    const auth = await checkAuth(caller, target, each.endpoint)
    diagnoses.push(...withSuffix([auth], each.suffix))
    if (auth.status === 'fail') each.failedCheck = auth.check
  }
}

/** Sends reviews to the reachable endpoints and checks the responses. */
async function checkFunctions(
  probe: Probe,
  image: string | undefined,
  { states, diagnoses }: { states: readonly EndpointState[]; diagnoses: Diagnosis[] },
): Promise<void> {
  const skipRoute = (route: Route) => {
    const behind = states.find(({ endpoint }) => endpoint.routes.includes(route))
    return behind?.failedCheck && skipChecks(behind.failedCheck, behind.suffix, ROUTE_CHECKS[route])
  }
  let pod = createTestPod(image)
  const noMutate = skipRoute('mutate')
  if (!noMutate) {
    const mutated = await checkMutate(probe, pod)
    diagnoses.push(...mutated.diagnoses, ...(await checkRoutes(probe, 'mutate')))
    pod = mutated.pod
  } else diagnoses.push(...noMutate)
  const { applied } = probe.target
  const coverage = applied
    ? [...checkCoverage(probe.target, applied), ...checkOrder(probe.target, applied)]
    : []
  const noValidate = skipRoute('validate')
  if (!noValidate) {
    diagnoses.push(...(await checkValidate(probe, pod)))
    diagnoses.push(...(await checkRoutes(probe, 'validate')))
    diagnoses.push(...(await checkLogins(probe, noMutate ? ['validate'] : ['mutate', 'validate'])))
    const isOther = diagnoses.some(({ check, status }) => check === 'policies' && status === 'fail')
    const asking = { ...probe, isMutateUnreachable: Boolean(noMutate) }
    if (isOther) diagnoses.push(await checkNames(asking))
    else if (!noMutate) diagnoses.push(...(await checkRemainingPolicies(probe, image, pod)))
    if (applied) diagnoses.push(await checkApplied(asking, applied.webhooks), ...coverage)
    const { diagnoses: latency, responses } = await checkLatency(probe, pod)
    diagnoses.push(...latency, checkClock(responses, probe.target.now()))
    diagnoses.push(await checkBodyLimit(probe))
    const { ivpol, nivpol } = probe.target.names
    if (image === undefined && ivpol.size + nivpol.size > 0) diagnoses.push(NO_IMAGE)
  } else {
    diagnoses.push(...noValidate)
    if (applied) diagnoses.push(skip('applied', 'skipped because validate is unreachable'))
    diagnoses.push(...coverage)
  }
  if (probe.target.cluster.imageReview === undefined) return
  // The API server reviews images after the mutating webhooks have pinned them.
  diagnoses.push(...(skipRoute('image-review') || (await checkImageReview(probe, getImage(pod)))))
}

/** Tests the remaining groups of policies, and checks that some policy has evaluated `--image`. */
async function checkRemainingPolicies(
  probe: Probe,
  image: string | undefined,
  mutated: Record<string, unknown>,
): Promise<Diagnosis[]> {
  const { isImageNamed, policies } = probe.target
  const { diagnoses, pods } = await checkOtherGroups(probe, image)
  if (image === undefined || !isImageNamed) return diagnoses
  return [...diagnoses, ...(await checkImageEvaluated(image, policies, [mutated, ...pods]))]
}

function withSuffix(diagnoses: readonly Diagnosis[], suffix: string): Diagnosis[] {
  return diagnoses.map((each) => ({ ...each, check: `${each.check}${suffix}` }))
}

/** `skip` diagnoses for the checks that the failure of `failedCheck` prevents. */
function skipChecks(failedCheck: string, suffix: string, names: readonly string[]): Diagnosis[] {
  const why =
    failedCheck === 'tls' ? ': the token is sent only to a host with a trusted certificate' : ''
  return names.map((check) => skip(check, `skipped because ${failedCheck}${suffix} failed${why}`))
}

async function checkHealth(caller: Caller, { url }: Endpoint): Promise<Diagnosis[]> {
  const responses = await Promise.all(
    ['/livez', '/readyz'].map(async (path) => ({ path, ...(await caller.get(`${url}${path}`)) })),
  )
  const bad = responses.filter(({ status }) => status !== 200)
  const found = responses.map(({ path, status }) => `${path} ${status}`).join(', ')
  if (bad.some(({ status }) => status >= 500)) {
    const fix = 'load balancers send no traffic to an unhealthy instance: check its log'
    return [fail('health', found, fix)]
  }
  return [
    bad.length === 0
      ? ok('health', found)
      : warn('health', found, 'route /livez and /readyz to a function, so that health checks work'),
  ]
}

/** Checks that a random token gets 404 and the cluster's token does not. */
async function checkAuth(
  caller: Caller,
  target: ProbeTarget,
  endpoint: Endpoint,
): Promise<Diagnosis> {
  const { cluster, bearer, client } = target
  const route = (['validate', 'mutate'] as const).find((each) => endpoint.routes.includes(each))
  const body =
    route === undefined ? createImageReviewBody() : createDryRunReview(createTestPod()).body
  const post = (token: string) =>
    caller.post(buildRouteUrl({ ...target, token }, route ?? 'image-review'), body)
  const wrong = await post(newToken())
  const right = await post(target.token)
  if (wrong.status !== 404) {
    const found = `a wrong token gets HTTP ${wrong.status} instead of 404`
    const why = wrong.status < 300 ? 'accepts any token' : 'fails'
    const fix = `the endpoint ${why} or is not Countersign: check the routes of the gateway or load balancer`
    return failForStatus('auth', wrong.status, found, fix)
  }
  if (!cluster.tokens.includes(await hashToken(target.token))) {
    const found = describeUnlistedToken('the token', cluster)
    const fix = `run doctor without --token-file and ${TOKEN_VARIABLE}, so that it takes the token of the webhooks`
    if (right.status === 404) return fail('auth', found, fix)
    return warn(
      'auth',
      `${found}; the endpoint accepts it because this config is not deployed, or because it is the extra token of \`countersign dev\``,
      fix,
    )
  }
  if (right.status !== 404) return ok('auth', 'the token is accepted, and a wrong token gets 404')
  const causes = [
    'the token is not deployed: deploy this config',
    ...(cluster.notAfter ? [`access for the cluster expires at ${cluster.notAfter}`] : []),
    ...(cluster.cidrs
      ? [
          'the address of this machine is not in cidrs: run doctor from the network of the control plane',
        ]
      : []),
    ...(cluster.bearer && bearer === undefined
      ? ['the cluster requires a bearer token: pass --bearer-file']
      : []),
    ...(cluster.mtls && client === undefined
      ? ['the cluster requires a client certificate: pass --client-cert and --client-key']
      : []),
    `cluster ${cluster.name} is not in the deployed config: build and deploy`,
  ]
  return fail('auth', 'the endpoint rejected the token (404)', causes.join('; or '))
}

function checkClock(responses: readonly TimedResponse[], now: number): Diagnosis {
  const dates = responses.flatMap(({ date }) => date ?? [])
  const last = dates.at(-1)
  if (last === undefined) return skip('clock', 'no response has a Date header')
  // The header is truncated to whole seconds.
  const off = Math.max(0, Math.abs(now - last) - 1000)
  const seconds = Math.round((last - now) / 1000)
  const found =
    off === 0 ? 'within a second of this machine' : `${seconds} s from the clock of this machine`
  const fix =
    'synchronize both clocks with NTP: seals are valid for minutes only, and key services reject requests with clock skew'
  if (off > SKEW_FAIL_MS) return fail('clock', found, fix)
  return off > SKEW_WARN_MS ? warn('clock', found, fix) : ok('clock', found)
}

function diagnoseConnectionError(thrown: unknown): Diagnosis {
  const refusal = thrown instanceof Throttled ? explainRefusal(429, thrown.origin) : undefined
  if (refusal) return fail('calls', refusal.message, refusal.fix)
  const { code, name, message } = thrown as { code?: string; name?: string; message?: string }
  const what = name === 'TimeoutError' ? 'no response within 35 s' : (code ?? message ?? 'unknown')
  return fail(
    'calls',
    `the connection failed: ${what}`,
    'check the log, timeouts and body size limit of the gateway or load balancer',
  )
}
