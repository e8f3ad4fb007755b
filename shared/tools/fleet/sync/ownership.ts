import type { KubeClient } from '../../../cluster/kube-client.ts'
import { objectPath } from '../../../cluster/path.ts'
import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { findGitOpsTool, type GitOpsTool } from '../inspect/cluster/gitops-tool.ts'
import { getCollection, getKind } from '../inspect/cluster/objects.ts'

// These are the pieces that change who owns a stored object, and nothing that admission reads.

/** An object whose owner changes. */
export interface Transfer {
  action: 'hand-over' | 'take-back'
  kind: string
  name: string
  tool?: GitOpsTool['name']
}

export function getPreconditions(stored: JsonObject | undefined) {
  return {
    uid: stringAt(stored, 'metadata', 'uid'),
    resourceVersion: stringAt(stored, 'metadata', 'resourceVersion'),
  }
}

/** Merges these members into the metadata, if the object is still as it was read. Returns the object. */
export async function patchMetadata(
  client: KubeClient,
  stored: JsonObject,
  metadata: JsonObject,
  dryRun = false,
): Promise<JsonObject> {
  const { body } = await client.send({
    method: 'PATCH',
    path: objectPath(getCollection(getKind(stored)), getName(stored)),
    query: { dryRun: dryRun ? 'All' : undefined },
    headers: { 'content-type': 'application/merge-patch+json' },
    body: { metadata: { ...getPreconditions(stored), ...metadata } },
  })
  return body
}

export function describeTransfer(action: Transfer['action'], stored: JsonObject): Transfer {
  const tool = findGitOpsTool(stored)?.name
  return { action, kind: getKind(stored), name: getName(stored), ...(tool && { tool }) }
}
