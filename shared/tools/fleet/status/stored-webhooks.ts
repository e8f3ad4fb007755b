import type { KubeClient } from '../../../cluster/kube-client.ts'
import { withTimeout } from '../../../timeout.ts'
import type { Applied } from '../inspect/cluster/applied.ts'
import type { Namespace } from '../inspect/dry-run/namespaces.ts'
import { isTokenRefused } from '../inspect/dry-run/result.ts'
import { groupWebhooks } from '../inspect/dry-run/webhook-groups.ts'
import { askAgain, type Lagging, runsOtherFiles } from '../inspect/functions/ask-again.ts'
import { askDirectly, type Caller, type Credentials } from '../inspect/functions/direct.ts'
import { explainRefusal } from '../inspect/functions/gateway-errors.ts'
import {
  askThroughCluster,
  type DryRunComparison,
  describeTooOld,
  type FunctionsComparison,
} from '../inspect/functions/through-cluster.ts'
import type { Commands } from '../inspect/problems.ts'

/** The time for a direct call that only explains a failure, in milliseconds. */
const EXPLAIN_MS = 5000

interface WebhookCaller extends Caller, Lagging {
  client: KubeClient
  commands: Commands
  version: string
}

interface Test {
  namespaces: readonly Namespace[]
  caBundle: string | undefined
  triesLogins: boolean
}

/** Sends the dry-run Pod. If a webhook fails open, a direct call finds out why. */
export async function testStoredWebhooks(
  run: WebhookCaller,
  { own, listed }: Applied,
  { namespaces, caBundle, triesLogins }: Test,
): Promise<DryRunComparison> {
  const token = listed?.token
  const ask = async () => {
    const groups = groupWebhooks(own, run.hash)
    const comparison = await askThroughCluster(run, groups, namespaces, { triesLogins })
    const isHidden = token && comparison.outcomes.some(({ result }) => result === 'unmarked')
    const direct = isHidden ? await findHiddenCause(run, { token, caBundle }) : undefined
    return { comparison, direct }
  }
  const { comparison, direct } = await askAgain(run, ask, ({ comparison, direct }) => {
    // If this machine gets an answer, the API server may have reached another data centre.
    const mayBeRefused =
      comparison.outcomes.some(isTokenRefused) ||
      (direct !== undefined && (direct.state !== 'down' || direct.httpStatus === 404))
    return runsOtherFiles(comparison, run) || (token !== undefined && mayBeRefused)
  })
  if (direct?.obstacle?.type === 'functions-too-old')
    return { ...comparison, state: 'unknown', problems: [describeTooOld()] }
  const refusal = comparison.state === 'down' ? explainRefusal(direct?.httpStatus) : undefined
  return refusal ? { ...comparison, problems: [refusal, ...comparison.problems] } : comparison
}

/**
 * Calls the functions directly, because a webhook that fails open hides whether they are too old or
 * throttled.
 */
function findHiddenCause(
  run: WebhookCaller,
  credentials: Credentials,
): Promise<FunctionsComparison | undefined> {
  const ask = (signal: AbortSignal) => askDirectly({ ...run, signal }, credentials)
  return withTimeout(run.signal, EXPLAIN_MS, 'the functions', ask).catch(() => undefined)
}
