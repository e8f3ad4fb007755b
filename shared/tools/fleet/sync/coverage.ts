import { KubeStatusError } from '../../../cluster/kube-client.ts'
import { canonicalJson, type JsonObject } from '../../../json.ts'
import { listUncovered } from '../inspect/namespaces.ts'
import { listDenyingWebhooks } from '../inspect/objects.ts'
import { notePlatform } from '../inspect/platform.ts'
import { listNamespaces } from '../inspect/probe-pods.ts'
import { formatProblem } from '../status/report.ts'
import type { SyncRun } from './types.ts'

// What a sync says, in every mode, about the namespaces that the webhooks cover.

export async function warnOfPlatform({ client, cluster, result }: SyncRun): Promise<void> {
  result.warnings.push(...(await notePlatform(client, cluster)).map(formatProblem))
}

/** Names the namespaces that the change takes out of the webhooks. */
export async function warnOfUncovered(
  { client, result }: SyncRun,
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
): Promise<void> {
  const kept = listSelectors(wanted)
  if (result.changes.length === 0 || listSelectors(stored).every((each) => kept.includes(each)))
    return
  try {
    const names = listUncovered(await listNamespaces(client), stored, wanted)
    if (names.length > 0)
      result.warnings.push(`the change stops covering these namespaces: ${names.join(', ')}`)
  } catch (thrown) {
    // A login for `--check` alone need not have the right to list namespaces.
    if (!(thrown instanceof KubeStatusError && thrown.status === 403)) throw thrown
    result.warnings.push(
      'the namespace selectors change, and this login may not list namespaces to see which that stops covering',
    )
  }
}

function listSelectors(objects: readonly JsonObject[]): string[] {
  return listDenyingWebhooks(objects).map((each) => canonicalJson(each.namespaceSelector ?? {}))
}
