import { DRY_RUN_POD, formatDryRunAnswer } from '../../../../admission/dry-run/pod.ts'
import { findFunctionReports } from '../../../../admission/dry-run/report.ts'
import type { Phase } from '../../../../admission/response.ts'
import { fromBase64, fromUtf8 } from '../../../../bytes.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import { type ClusterPolicies, getClusterPolicies } from '../../../../deployment/deployment.ts'
import { expandEndpoint, getClusterEndpoint } from '../../../../deployment/endpoints.ts'
import { AdmissionError } from '../../../../errors.ts'
import { readResponseBody } from '../../../../http/body.ts'
import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { MAX_TIMEOUT_SECONDS } from '../../../../limits/review.ts'
import { MAX_WEBHOOK_REPLY_BYTES } from '../../../../limits/webhook.ts'
import { getPhases, isMutatingScope } from '../../../../policy/types.ts'
import { formatUrlHashes } from '../../../../policy/url-hashes.ts'
import type { FetchPort, TrustingFetch } from '../../../../ports.ts'
import { withTimeout } from '../../../../timeout.ts'
import {
  type AcceptedResponse,
  readAcceptedResponse,
} from '../../../apiserver/webhooks/accepted.ts'
import type { SendPod } from '../check/ask.ts'
import { createDryRunReview } from '../dry-run/request.ts'
import { fail, formatProblem, note, type Problem } from '../problems.ts'
import { adviseUpdate } from '../static-webhooks.ts'
import type { DeployedCluster } from '../wanted.ts'
import { type Deployed, describeDeployed, describeFiles, differsIn } from './compare.ts'
import { explainRefusal } from './gateway-errors.ts'
import {
  type Ask,
  findUndeployed,
  getWebhookPath,
  listNamedPolicies,
  type NamedPolicies,
  POLICIES_UNKNOWN,
  type ShortUrl,
  tryRoutes,
  tryShortUrls,
  withHashes,
} from './routes.ts'
import {
  describeTooOld,
  type FunctionsComparison,
  type FunctionsState,
  getFunctionsState,
  listPolicyProblems,
} from './through-cluster.ts'
import { isTooOld } from './version.ts'

/** What is needed to call the functions of a cluster from this machine. */
export interface Caller extends DeployedCluster {
  fetch: FetchPort
  trustingFetch?: TrustingFetch | undefined
  signal: AbortSignal
}

/** The token and the CA that the webhooks use. `caBundle` is base64 of PEM. */
export interface Credentials {
  token: string
  caBundle: string | undefined
}

type Call = Caller & Pick<Credentials, 'token'>

/** This Pod has no image, so that the functions call no registry. */
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: DRY_RUN_POD, namespace: 'default' },
  spec: { containers: [] },
}

/** Cloudflare's error 1042 comes with status 404, which from the functions means a refused token. */
const NO_WORKER =
  "Cloudflare reaches no Worker there (error 1042), and a controller's Worker needs a service binding for it"

/**
 * Returns a function that sends a dry-run Pod to the route of each kind of policy that the cluster
 * has, as its webhooks would.
 */
export async function connectDirectly(caller: Caller, credentials: Credentials): Promise<SendPod> {
  const call = await toCall(caller, credentials)
  const { names } = getClusterPolicies(call.deployment, call.cluster, call.hash)
  // A URL without policy names evaluates all policies of its kind, including those that only an
  // older version has.
  const routes = listNamedPolicies(names)
    .filter((each) => each.names.length > 0)
    .flatMap(({ scope }) => getPhases(scope).map((phase) => ({ scope, phase })))
  return async (pod) => {
    const responses = await Promise.all(
      routes.map(({ scope, phase }) => review(call, phase, { scope, names: [] }, pod)),
    )
    return {
      allowed: responses.every(({ allowed }) => allowed),
      message: stringAt(responses.find(({ allowed }) => !allowed)?.status, 'message'),
      warnings: [...new Set(responses.flatMap(({ warnings }) => warnings))].join('\n'),
    }
  }
}

async function toCall(caller: Caller, { token, caBundle }: Credentials): Promise<Call> {
  const ca = caBundle === undefined ? undefined : fromBase64(caBundle)
  const fetch = (ca && (await caller.trustingFetch?.(fromUtf8(ca)))) ?? caller.fetch
  return { ...caller, token, fetch }
}

/**
 * Asks the functions at the configured endpoint whether they answer, have the cluster's policies,
 * and would serve the webhooks with these short names.
 */
export async function askDirectly(
  caller: Caller,
  credentials: Credentials,
  shortUrls: readonly ShortUrl[] = [],
  { onlyValidate = false } = {},
): Promise<FunctionsComparison> {
  const { bearer, mtls, cidrs, webhooks } = caller.cluster
  if (bearer !== undefined || mtls !== undefined)
    return skip(
      'the functions answer only the API server, because only the API server has the bearer token or client certificate',
    )
  const call = await toCall(caller, credentials)
  const { names } = getClusterPolicies(call.deployment, call.cluster, call.hash)
  const reports: Deployed[] = []
  try {
    for (const phase of listPhases(names)) {
      const report = await readReport(call, phase)
      if ('problems' in report) return report
      reports.push(report)
      if (onlyValidate) {
        const problems = listPolicyProblems(reports, describeFiles(call))
        return { state: getFunctionsState(problems), reports, problems }
      }
    }
    const groups = listNamedPolicies(names)
    for await (const { problem } of tryRoutes(groups, (...route) => reviewRoute(call, ...route)))
      if (problem !== undefined) return stop('down', problem, reports)
    const ask: Ask = (phase, named) => review(call, phase, named)
    const refused = await tryShortUrls(shortUrls, ask)
    if (refused !== undefined) return stop('other-policies', refused, reports)
    return await comparePolicies(call, groups, reports)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError && thrown.code === 'HTTP_UNAVAILABLE')) throw thrown
    // A deployment behind an address filter or a Service may rightly be out of this machine's
    // reach.
    if (cidrs !== undefined || webhooks?.service) return skip(thrown.message)
    const type = thrown.status === 404 ? 'token' : 'functions-down'
    return { ...stop('down', fail(type, thrown.message), reports), httpStatus: thrown.status }
  }
}

function skip(why: string): FunctionsComparison {
  const message = `only the dry-run Pod can test the deployment: ${why}`
  return { reports: [], problems: [note('not-tested', message)] }
}

function stop(
  state: FunctionsState,
  obstacle: Problem,
  reports: Deployed[] = [],
): FunctionsComparison {
  return { state, reports, problems: [], obstacle }
}

function listPhases({ ivpol, nivpol, mpol, nmpol }: ClusterPolicies['names']): Phase[] {
  const mutates = [ivpol, nivpol, mpol, nmpol].some(({ size }) => size > 0)
  return mutates ? ['validate', 'mutate'] : ['validate']
}

/** Returns what one function runs, or else the result that ends the test. */
async function readReport(call: Call, phase: Phase): Promise<Deployed | FunctionsComparison> {
  const { warnings } = await review(call, phase)
  const path = getWebhookPath(call.cluster.name, call.token, phase)
  const start = formatDryRunAnswer(path, call.hash)
  const answer = warnings.find((warning) => warning.startsWith(start))
  const reports = findFunctionReports([path], call.hash, warnings.join('\n'))
  if (answer === undefined || reports.some(isTooOld))
    return stop('unknown', describeTooOld(), reports)
  if (answer !== start) {
    const message = `the ${phase} function cannot evaluate its policies${answer.slice(start.length)}`
    return stop('down', fail('functions-down', message, 'read its log'))
  }
  return reports[0] ?? stop('unknown', describeTooOld())
}

/**
 * Compares the deployed policies with the files. A difference stops a sync only if the functions
 * would deny requests because a URL names a policy that they lack.
 */
async function comparePolicies(
  call: Call,
  groups: readonly NamedPolicies[],
  reports: Deployed[],
): Promise<FunctionsComparison> {
  const files = describeFiles(call)
  const { policySet } = files
  const problems = listPolicyProblems(reports, files)
  const withProblems = (...own: Problem[]): FunctionsComparison => ({
    state: getFunctionsState(problems),
    reports,
    problems: [...own, ...problems.filter(({ type }) => type === 'other-mode')],
  })
  const other = reports.find((each) => differsIn(each, files, 'policy-set'))
  if (other === undefined) return withProblems()
  // Functions of 0.10 under `staleWebhooks: deny`, and those without their policy bundle, deny a stale
  // webhook, so they are asked. They treat a URL of MutatingPolicies as stale only if it has hashes.
  const hashes = formatUrlHashes({ policySet, selector: '0', labelWebhooks: '0' })
  const { lacking, isPartial, isEvaluated } = await findUndeployed(
    groups.map((each) => (isMutatingScope(each.scope) ? withHashes(each, hashes) : each)),
    (phase, named) => review(call, phase, named),
  )
  if (lacking?.length === 0) {
    const message = `${describeDeployed(other)} is deployed, but these policies are ${policySet}`
    const fix =
      other.source === 'bundle'
        ? 'publish them, or wait for the functions to refresh'
        : 'deploy them'
    return withProblems(fail('other-policies', message, fix))
  }
  const found = lacking
    ? `these policies are not deployed: ${lacking.toSorted().join(', ')}${isPartial ? ', and perhaps more' : ''}`
    : POLICIES_UNKNOWN
  if (isEvaluated)
    return withProblems(
      fail('other-policies', `${found}; the deployed policies decide until you deploy these`),
    )
  const message = `${found}; webhooks that name a missing policy deny everything`
  return stop('other-policies', fail('other-policies', message, 'deploy first'), reports)
}

/**
 * Sends a review to one route, and returns an HTTP error as a string. The endpoint has already
 * answered on another route, so any error but throttling means that this route is not served.
 */
function reviewRoute(call: Call, phase: Phase, named: NamedPolicies): ReturnType<Ask> {
  return review(call, phase, named).catch((thrown: unknown) => {
    if (thrown instanceof AdmissionError && thrown.status && thrown.status !== 429)
      return `HTTP ${thrown.status}`
    throw thrown
  })
}

/**
 * Sends one AdmissionReview. Throws `HTTP_UNAVAILABLE`, which has a `status` if the endpoint
 * answered with another one than 200.
 */
async function review(
  { deployment, cluster, token, fetch, signal: outer }: Call,
  phase: Phase,
  named?: NamedPolicies,
  pod: JsonObject = POD,
): Promise<AcceptedResponse> {
  const endpoint = expandEndpoint(getClusterEndpoint(deployment.config, cluster))[phase]
  const what = `the ${phase} function at ${endpoint}`
  const { uid, body } = createDryRunReview(pod, DRY_RUN_POD, stringAt(pod, 'metadata', 'namespace'))
  let status: number | undefined
  const send = async (signal: AbortSignal) => {
    const response = await fetch(endpoint + getWebhookPath(cluster.name, token, phase, named), {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
      // A redirect would send the token to another address.
      redirect: 'manual',
      signal,
    })
    const reader = { signal, onBytes: () => undefined }
    const bytes = await readResponseBody(response, MAX_WEBHOOK_REPLY_BYTES, reader, {
      what,
      code: 'HTTP_UNAVAILABLE',
    })
    const text = new TextDecoder().decode(bytes)
    if (response.status === 200) return readAcceptedResponse(text, uid, phase)
    if (text.trim() === 'error code: 1042') throw new Error(NO_WORKER)
    status = response.status
    throw new Error(status === 404 ? 'it does not accept the token (404)' : `HTTP ${status}`)
  }
  try {
    const timedOut = () => new Error(`no response in ${MAX_TIMEOUT_SECONDS} s`)
    return await withTimeout(outer, MAX_TIMEOUT_SECONDS * 1000, what, send, timedOut)
  } catch (thrown) {
    if (outer.aborted) throw thrown
    const cause = thrown instanceof Error && thrown.cause instanceof Error ? thrown.cause : thrown
    const refusal = explainRefusal(status, `the ${phase} endpoint ${endpoint}`)
    const message = refusal ? formatProblem(refusal) : `${what} ${describeFailure(cause, cluster)}`
    throw new AdmissionError('HTTP_UNAVAILABLE', message, { status })
  }
}

/** Node's codes for a certificate whose issuer is unknown, and for any other fault of a certificate. */
const UNKNOWN_ISSUER = /^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|SELF_SIGNED|^CERT_SIGNATURE_FAILURE$/
const BAD_CERTIFICATE = /CERT/

function describeFailure(cause: unknown, cluster: ClusterConfig): string {
  const { name, webhooks } = cluster
  const reason = cause instanceof Error ? cause.message : String(cause)
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
  const doctor = `run \`countersign doctor --cluster ${name}\``
  if (UNKNOWN_ISSUER.test(code)) {
    const fix = webhooks?.caFile
      ? 'put the CA that issued it into the file of webhooks.caFile'
      : `if a private CA issued it, name that CA's file in webhooks.caFile of cluster ${name}`
    return `has a certificate that is not trusted: ${reason}; ${fix}, and ${adviseUpdate(cluster)}`
  }
  if (BAD_CERTIFICATE.test(code))
    return `has a certificate that is not valid: ${reason}; replace it, or ${doctor}`
  return `does not answer: ${reason}; deploy this config, or ${doctor}`
}
