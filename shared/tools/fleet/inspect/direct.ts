import { formatProbeAnswer, PROBE_POD } from '../../../admission/probe.ts'
import { findProbeReports } from '../../../admission/probe-report.ts'
import type { Phase } from '../../../admission/response.ts'
import { fromBase64, fromUtf8 } from '../../../bytes.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import { type Deployment, getClusterPolicies } from '../../../deployment/deployment.ts'
import { expandEndpoint, getClusterEndpoint } from '../../../deployment/endpoints.ts'
import { AdmissionError, type ErrorCode } from '../../../errors.ts'
import { readResponseBody } from '../../../http/body.ts'
import { MAX_TIMEOUT_SECONDS } from '../../../limits/review.ts'
import { MAX_WEBHOOK_REPLY_BYTES } from '../../../limits/webhook.ts'
import { AUDIT_POLICY_SET } from '../../../policy/decide.ts'
import { isMutatingScope } from '../../../policy/types.ts'
import { formatUrlHashes } from '../../../policy/url-hashes.ts'
import type { FetchPort, HashPort, TrustingFetch } from '../../../ports.ts'
import { withTimeout } from '../../../timeout.ts'
import { type AcceptedResponse, readAcceptedResponse } from '../../apiserver/webhooks/accepted.ts'
import { createDryRunReview } from '../dry-run.ts'
import { type Deployed, describeDeployed, refuseOlderBundle } from '../sync/order.ts'
import type { FunctionsState } from './functions.ts'
import {
  describeMissingRoute,
  findUndeployed,
  getDecidingPhase,
  getWebhookPath,
  isEvaluatedAsStale,
  listNamedPolicies,
  listRouteProbes,
  type NamedPolicies,
  withHashes,
} from './names.ts'

export interface Precheck {
  deployment: Deployment
  cluster: ClusterConfig
  token: string
  /** Trusts the CAs that the webhooks will trust. */
  fetch: FetchPort
  hash: HashPort
  signal: AbortSignal
  /** The sequence of the policy bundle that the policies are from. */
  sequence?: number | undefined
}

export interface PrecheckResult {
  warnings: string[]
  /** What each function runs. Empty if they cannot be asked from here. */
  deployed: Deployed[]
}

/** Stops a sync, and says what the functions were found to be. */
export class PrecheckError extends AdmissionError {
  readonly functions: FunctionsState

  constructor(functions: FunctionsState, code: ErrorCode, message: string, cause?: unknown) {
    super(code, message, { cause })
    this.functions = functions
  }
}

/** The fetch that trusts what the webhooks will trust. `caBundle` is base64 of PEM. */
export async function getEndpointFetch(
  { fetch, trustingFetch }: { fetch: FetchPort; trustingFetch?: TrustingFetch | undefined },
  caBundle: string | undefined,
): Promise<FetchPort> {
  const ca = caBundle === undefined ? undefined : fromBase64(caBundle)
  return ca && trustingFetch ? trustingFetch(fromUtf8(ca)) : fetch
}

/** Without an image, so that no registry is asked. */
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: PROBE_POD, namespace: 'default' },
  spec: { containers: [] },
}

/**
 * Checks that the functions at the configured endpoint answer, and have the cluster's policies.
 * Throws `HTTP_UNAVAILABLE`, `CONFIG_INVALID` or `POLICY_BUNDLE_REFUSED` if webhooks must not be
 * applied.
 */
export async function checkDeployment(check: Precheck): Promise<PrecheckResult> {
  const { bearer, mtls, cidrs, webhooks } = check.cluster
  const unchecked = (why: string) => ({
    warnings: [`only the dry-run Pod can test the deployment: ${why}`],
    deployed: [],
  })
  if (bearer !== undefined || mtls !== undefined)
    return unchecked(
      'it answers none but the API server, which has the bearer token or certificate',
    )
  try {
    const { names } = getClusterPolicies(check.deployment, check.cluster, check.hash)
    const deployed = [await readDeployed(check, 'validate')]
    if ([names.ivpol, names.nivpol, names.mpol, names.nmpol].some(({ size }) => size > 0))
      deployed.push(await readDeployed(check, 'mutate'))
    refuseOlderBundle(check.sequence, deployed)
    return { warnings: await checkPolicies(check, deployed), deployed }
  } catch (thrown) {
    // Such a deployment may rightly be out of this machine's reach.
    const isPrivate = cidrs !== undefined || Boolean(webhooks?.service)
    if (isPrivate && thrown instanceof AdmissionError && thrown.code === 'HTTP_UNAVAILABLE')
      return unchecked(thrown.message)
    throw thrown
  }
}

async function checkPolicies(check: Precheck, deployed: readonly Deployed[]): Promise<string[]> {
  const { deployment, cluster, hash } = check
  const { policySet, names } = getClusterPolicies(deployment, cluster, hash)
  for (const named of listRouteProbes(names)) await checkRoute(check, named)
  const other = deployed.find((each) => each.policySet !== policySet)
  if (other === undefined) return []
  // The local config may say `evaluate` while the deployed one still denies.
  let isEvaluated = false
  const lacking = await findUndeployed(listNamedPolicies(names), async (named) => {
    // Without hashes, a URL of MutatingPolicies is never evaluated as stale.
    const hasHashes = isMutatingScope(named.scope) && deployment.config.staleWebhooks === 'evaluate'
    const hashes = formatUrlHashes({ policySet, selector: '0', labelWebhooks: '0' })
    const asked = hasHashes ? withHashes(named, hashes) : named
    const response = await review(check, getDecidingPhase(named.scope), asked)
    isEvaluated ||= isEvaluatedAsStale(response)
    return response
  })
  if (lacking?.length === 0) {
    const fix =
      other.source === 'bundle'
        ? 'publish them, or wait for the functions to refresh'
        : 'deploy them'
    return [`${describeDeployed(other)} is deployed, but these policies are ${policySet}: ${fix}`]
  }
  const found =
    lacking === undefined
      ? 'the validate function did not report its policies'
      : `not deployed: ${lacking.toSorted().join(', ')}`
  if (isEvaluated) return [`${found}; the deployed policies decide until you deploy these`]
  const message = `${found}; webhooks that name a missing policy deny everything: deploy first, or deploy staleWebhooks: evaluate`
  throw new PrecheckError('other-policies', 'CONFIG_INVALID', message)
}

/** The endpoint has answered on another route, so it is neither out of reach nor refusing the token. */
async function checkRoute(check: Precheck, named: NamedPolicies): Promise<void> {
  try {
    await review(check, getDecidingPhase(named.scope), named)
  } catch (thrown) {
    if (!(thrown instanceof Error && thrown.cause instanceof HttpStatusError)) throw thrown
    const { found, fix } = describeMissingRoute(named.scope, `HTTP ${thrown.cause.status}`)
    throw new PrecheckError('down', 'CONFIG_INVALID', `${found}: ${fix}`)
  }
}

/** Cloudflare's error 1042 comes with status 404, which from the functions means a refused token. */
const NO_WORKER =
  "Cloudflare reaches no Worker there (error 1042), and a controller's Worker needs a service binding for it"

class HttpStatusError extends Error {
  readonly status: number

  constructor(status: number) {
    super(status === 404 ? 'it does not accept the token (404)' : `HTTP ${status}`)
    this.status = status
  }
}

/** True for the error of `checkDeployment` that says that the functions do not know the token. */
export function isTokenRefusal(thrown: unknown): boolean {
  const cause = thrown instanceof PrecheckError ? thrown.cause : undefined
  return cause instanceof HttpStatusError && cause.status === 404
}

async function readDeployed(check: Precheck, phase: Phase): Promise<Deployed> {
  const { warnings, auditAnnotations } = await review(check, phase)
  const path = getWebhookPath(check.cluster.name, check.token, phase)
  const start = formatProbeAnswer(path, check.hash)
  const answer = warnings.find((warning) => warning.startsWith(start))
  if (answer === start) {
    const [report] = findProbeReports([path], check.hash, warnings.join('\n'))
    return report ?? { policySet: String(auditAnnotations[AUDIT_POLICY_SET]) }
  }
  const why =
    answer === undefined
      ? 'is older than this command, so its webhooks cannot be tested: build and deploy'
      : `cannot evaluate${answer.slice(start.length)}: see its log`
  const state = answer === undefined ? 'unknown' : 'down'
  throw new PrecheckError(state, 'CONFIG_INVALID', `the ${phase} function ${why}`)
}

async function review(
  { deployment, cluster, token, fetch, signal: outer }: Precheck,
  phase: Phase,
  named?: NamedPolicies,
): Promise<AcceptedResponse> {
  const endpoint = expandEndpoint(getClusterEndpoint(deployment.config, cluster))[phase]
  const what = `the ${phase} function at ${endpoint}`
  const { uid, body } = createDryRunReview(POD, PROBE_POD)
  const call = async (signal: AbortSignal) => {
    const response = await fetch(endpoint + getWebhookPath(cluster.name, token, phase, named), {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
      // A redirect would take the token elsewhere.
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
    throw text.trim() === 'error code: 1042'
      ? new Error(NO_WORKER)
      : new HttpStatusError(response.status)
  }
  try {
    const timedOut = () => new Error(`no response in ${MAX_TIMEOUT_SECONDS} s`)
    return await withTimeout(outer, MAX_TIMEOUT_SECONDS * 1000, what, call, timedOut)
  } catch (thrown) {
    if (outer.aborted) throw thrown
    const cause = thrown instanceof Error && thrown.cause instanceof Error ? thrown.cause : thrown
    const message = `${what} ${describeFailure(cause, cluster)}`
    throw new PrecheckError('down', 'HTTP_UNAVAILABLE', message, cause)
  }
}

/** Node's codes for a certificate whose issuer is unknown, and for any other fault of a certificate. */
const UNKNOWN_ISSUER = /^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|SELF_SIGNED|^CERT_SIGNATURE_FAILURE$/
const BAD_CERTIFICATE = /CERT/

function describeFailure(cause: unknown, { name, webhooks }: ClusterConfig): string {
  const reason = cause instanceof Error ? cause.message : String(cause)
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
  const doctor = `run \`countersign doctor --cluster ${name}\``
  if (UNKNOWN_ISSUER.test(code)) {
    const fix = webhooks?.caFile
      ? 'put the CA that issued it into the file of webhooks.caFile'
      : `if a private CA issued it, name that CA's file in webhooks.caFile of cluster ${name}`
    return `has a certificate that is not trusted: ${reason}; ${fix}, and run \`countersign sync\``
  }
  if (BAD_CERTIFICATE.test(code))
    return `has a certificate that is not valid: ${reason}; replace it, or ${doctor}`
  return `does not answer: ${reason}; deploy this config, or ${doctor}`
}
