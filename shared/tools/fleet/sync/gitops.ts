import { objectsAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { readApplied } from '../inspect/cluster/applied.ts'
import {
  adviseCommit,
  describeGitOpsTool,
  findGitOpsTool,
  findGitOpsToolOfAny,
  type GitOpsTool,
  REMOVED_MARKS,
} from '../inspect/cluster/gitops-tool.ts'
import { listUrls } from '../inspect/cluster/installation.ts'
import { isOwnedBySync } from '../inspect/cluster/managed-fields.ts'
import { findObject } from '../inspect/cluster/objects.ts'
import { advisePruning, adviseToken } from '../inspect/gitops-problems.ts'
import type { Comparison } from './compare.ts'
import { describeTransfer, patchMetadata } from './ownership.ts'
import type { Findings, Notes, Plan, SyncResult, SyncRun } from './types.ts'
import { ifChanged, Writer } from './writer.ts'

// These are the steps of a sync that concern webhooks which a GitOps tool applies.

/**
 * Warns if a GitOps tool applies the webhooks too, and returns true if the sync must not write its
 * changes. One object that only the tool owns is enough, so that no change is written in part.
 */
export function leaveToTool(run: SyncRun, comparison: Comparison, notes: Notes): boolean {
  const { stored, changes } = comparison
  const tool = findGitOpsToolOfAny(stored)
  if (tool === undefined || run.takesBack) return false
  const { name } = run.cluster
  const who = describeGitOpsTool(tool)
  const handOver = `\`countersign sync --cluster ${name} --hand-over\``
  const takeBack = `\`countersign sync --cluster ${name} --take-back\``
  const isManaged = stored.some((each) => findGitOpsTool(each) && !isOwnedBySync(each))
  if (isManaged && changes.length > 0) {
    const commit = adviseChange(tool, comparison, name)
    notes.warn(
      `${tool.name} manages the webhooks, so sync does not write them: ${commit}${advisePruning(comparison)}. To let sync write them from now on, run ${takeBack}`,
    )
    return true
  }
  if (stored.some(isOwnedBySync))
    notes.warn(
      `both sync and ${who} own the webhooks, so ${tool.name} may be unable to remove one: run ${handOver}, or ${takeBack} if sync is to keep them`,
    )
  return false
}

/** The files in Git have a placeholder for the token, so no commit changes it. */
function adviseChange(tool: GitOpsTool, { stored, wanted }: Plan, cluster: string): string {
  const tokens = listUrls(stored).map(({ token }) => token)
  const commit = adviseCommit(tool, cluster)
  if (listUrls(wanted).every(({ token }) => tokens.includes(token))) return commit
  return `${adviseToken(tool)}. For any other change, ${commit}`
}

/** Warns, in a removal, that a tool may put the webhooks back. */
export function warnOfReapplying(stored: readonly JsonObject[]): string[] {
  const tool = findGitOpsToolOfAny(stored)
  if (tool === undefined) return []
  return [
    `${describeGitOpsTool(tool)} may apply the webhooks again: suspend it, or remove their files from Git`,
  ]
}

/** Lists the objects that a sync keeps and a tool has applied. */
function listToTakeBack({ stored, wanted }: Plan): JsonObject[] {
  return stored.filter((each) => findObject(wanted, each) && findGitOpsTool(each))
}

/** Whether the sync changes the owner of any object. */
export function changesOwner({ takesBack }: SyncRun, plan: Plan): boolean {
  return takesBack === true && listToTakeBack(plan).length > 0
}

/** Makes the sync the only owner of the objects, once they have the wanted content. */
export async function takeBack(run: SyncRun, plan: Plan): Promise<Findings> {
  const { client, cluster, mask } = run
  const { wanted } = plan
  const read = async () => (await readApplied(run, client, mask)).own
  const stored = await read()
  const writes = listToTakeBack({ stored, wanted }).map((each) => ({
    action: 'apply' as const,
    object: findObject(wanted, each) ?? each,
  }))
  const writer = new Writer(client, stored, { platform: cluster.platform, wanted })
  await writer.run([writes], async () => undefined)
  for (const object of (await read()).filter(findGitOpsTool)) {
    const managedFields = objectsAt(object, 'metadata', 'managedFields').filter(
      (entry) => !findGitOpsTool({ metadata: { managedFields: [entry] } }),
    )
    await patchMetadata(client, object, { ...REMOVED_MARKS, managedFields }).catch(
      ifChanged(object),
    )
  }
  return describeTakingBack(plan)
}

export function describeTakingBack(plan: Plan): Pick<SyncResult, 'ownership' | 'warnings'> {
  const tool = findGitOpsToolOfAny(plan.stored)
  return {
    ownership: listToTakeBack(plan).map((each) => describeTransfer('take-back', each)),
    warnings: tool
      ? [
          `${describeGitOpsTool(tool)} must stop applying the webhooks, and must not delete them: unless you hand them over again, turn off its pruning, and only then remove the files from Git`,
        ]
      : [],
  }
}
