import {
  formatLoginResult,
  type LoginResult,
  TRY_LOGINS_ANNOTATION,
} from '#shared/admission/dry-run/logins.ts'
import { formatDryRunAnswer } from '#shared/admission/dry-run/pod.ts'
import {
  DEFAULT_BASE_NAME,
  type FunctionReport,
  formatFunctionReport,
} from '#shared/admission/dry-run/report.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { describePinnedKeys } from '#shared/deployment/key-hashes.ts'
import { hashAccess, hashSettings } from '#shared/deployment/settings-hash.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { HashPort } from '#shared/ports.ts'
import { BUILD, VERSION } from '../adapters/build.ts'
import type { DeadlineVariables } from './deadline.ts'
import type { Bindings } from './http.ts'
import { describeTrial } from './trial.ts'
import type { CalledUrl } from './webhook-url.ts'

/** Gives the warnings for the dry-run Pod. `problem` is what kept the policies from running. */
export type AnswerDryRun = (problem: string | undefined) => string[]

/** Tries the logins that the webhooks use for this cluster. It never rejects. */
export type TryLogins = (
  cluster: ClusterConfig,
  signal: AbortSignal,
  timeoutMs: number,
) => Promise<LoginResult[]>

interface DryRunRequest extends Pick<FunctionReport, 'phase' | 'policySet'>, DeadlineVariables {
  request: AdmissionRequest
  call: EngineCall
  url: CalledUrl
}

/** Prepares the answer to the dry-run Pod. Commands compare the first warning exactly. */
export async function prepareDryRunAnswer(
  path: string,
  { phase, policySet, cluster, request, deadline, call, url }: DryRunRequest,
  bindings: Bindings,
  {
    deployment,
    hash,
    tryLogins,
  }: { deployment: Deployment; hash: HashPort; tryLogins?: TryLogins },
): Promise<AnswerDryRun> {
  // The token and the sealing key of `dev` are in no file, so no files would match their hashes.
  const config = bindings.devSettings ?? deployment.config
  const configured = bindings.devSettings?.clusters.find(({ name }) => name === cluster.name)
  const answer = formatDryRunAnswer(path, hash)
  const report: FunctionReport = {
    phase,
    version: VERSION,
    build: BUILD,
    policySet,
    source: getSource(bindings),
    sequence: bindings.sequence,
    cluster: cluster.name,
    mode: cluster.mode ?? 'enforce',
    config: hashAccess(config, configured ?? cluster, hash),
    settings: hashSettings(config, configured ?? cluster, hash),
    expires:
      bindings.expiresAt === undefined ? undefined : new Date(bindings.expiresAt).toISOString(),
    trial: describeTrial({ call, url }, deployment),
    keys: phase === 'validate' ? describePinnedKeys(config, hash) : undefined,
    replacements: cluster.replacements && 'on',
    baseName: cluster.webhooks?.baseName ?? DEFAULT_BASE_NAME,
    dev: bindings.devSettings && 'on',
  }
  const isAsked =
    stringAt(request.object, 'metadata', 'annotations', TRY_LOGINS_ANNOTATION) === 'true'
  // The policies get the other half of the time.
  const tried = isAsked ? await tryLogins?.(cluster, deadline.signal, deadline.timeMs / 2) : []
  const logins = (tried ?? []).map((result) => formatLoginResult(path, hash, result))
  return (problem) => {
    // `call.stale` is set only after this answer was prepared.
    const webhook = phase === 'validate' && call.stale ? 'stale' : undefined
    const reported = formatFunctionReport(path, hash, { ...report, webhook })
    return [problem ? `${answer}: ${problem}` : answer, reported, ...logins]
  }
}

function getSource({ refused, isFallback, sequence }: Bindings): string {
  if (refused !== undefined) return 'none'
  if (isFallback) return 'fallback'
  return sequence === undefined ? 'build' : 'bundle'
}
