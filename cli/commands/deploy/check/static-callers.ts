import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { readContext } from '#cli/common/kubeconfig/context.ts'
import { createTransport } from '#cli/common/kubeconfig.ts'
import type { KubeClient } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { readResponseBody } from '#shared/http/body.ts'
import { MIB } from '#shared/limits/units.ts'
import { withTimeout } from '#shared/timeout.ts'
import { listAdmissionObjects } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { listNamespaces } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import { listReports, testGroups } from '#shared/tools/fleet/inspect/dry-run/send.ts'
import { groupStaticWebhooks } from '#shared/tools/fleet/inspect/dry-run/static-groups.ts'
import { type DeployedCluster, generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import type { Job } from '../job.ts'

// Static webhooks and ImagePolicyWebhook are configured in the API server's own files. No
// Kubernetes object lists them, so they have to be detected indirectly.

/**
 * The timeout for reading the API server's metrics, which reach tens of megabytes with many CRDs.
 */
const METRICS_TIMEOUT_MS = 30_000
const MAX_METRICS_BYTES = 256 * MIB

/**
 * Detects static webhooks by sending a dry-run Pod, and seeing whether the functions answer for
 * this cluster. Throws if the result is unclear, as when the Pod is refused.
 */
export async function hasStaticWebhooks(
  subject: DeployedCluster,
  client: KubeClient,
): Promise<boolean> {
  const { cluster } = subject
  const [{ wanted }, stored, namespaces] = await Promise.all([
    generateObjects(subject, 'token', undefined),
    listAdmissionObjects(client),
    listNamespaces(client),
  ])
  // The files may have dropped the cluster or changed its base name, so any static caller counts.
  const groups = groupStaticWebhooks(wanted, stored, subject).map(
    ({ ownReport: _, ...rest }) => rest,
  )
  const outcomes = await testGroups(groups, { client, namespaces, platform: cluster.platform })
  const reports = listReports(outcomes)
  if (reports.some((each) => (each.cluster ?? cluster.name) === cluster.name)) return true
  const open = outcomes.find(({ result }) => !['answered', 'unmarked', 'not-sent'].includes(result))
  if (open === undefined) return false
  throw new CommandError(
    `the dry-run Pod did not show whether the cluster has static webhooks (${open.text})`,
  )
}

/** The API server's metrics name each admission plugin that is turned on. */
export async function usesImagePolicyWebhook(
  { io }: Job,
  { name, context = name }: Pick<ClusterConfig, 'name' | 'context'>,
): Promise<{ result: boolean } | { reason: string }> {
  const read = async (signal: AbortSignal) => {
    const access = { name: context, kubeconfig: undefined, io: { ...io, signal } }
    const send = await createTransport(await readContext(access), access)
    const response = await send('/metrics', { signal })
    const call = { what: 'its metrics', code: 'CLUSTER_REFUSED' } as const
    const body = await readResponseBody(
      response,
      MAX_METRICS_BYTES,
      { signal, onBytes: () => undefined },
      call,
    )
    const text = new TextDecoder().decode(body)
    if (response.status !== 200 || !text.includes('apiserver_admission_controller_'))
      return { reason: `its metrics could not be read (HTTP ${response.status})` }
    return { result: text.includes('name="ImagePolicyWebhook"') }
  }
  return withTimeout(io.signal, METRICS_TIMEOUT_MS, 'reading its metrics', read).catch((thrown) => {
    refuseInterrupted(io.signal)
    return { reason: toAdmissionError(thrown, 'reading its metrics').message }
  })
}
