import type { JsonObject } from '../../../json.ts'
import {
  adviseCommit,
  describeGitOpsTool,
  findGitOpsTool,
  findGitOpsToolOfAny,
  type GitOpsTool,
} from './cluster/gitops-tool.ts'
import { isOwnedBySync } from './cluster/managed-fields.ts'
import { describeObject, findObject } from './cluster/objects.ts'
import { listStuck } from './cluster/stuck-entries.ts'
import { type Commands, fail, note, type Problem } from './problems.ts'
import { isStaticCluster } from './static-webhooks.ts'
import type { DeployedCluster } from './wanted.ts'

/** Makes the advice of a run fit the GitOps tool that applies these objects, if one does. */
export function withGitOpsTool<Run extends DeployedCluster & { commands: Commands }>(
  run: Run,
  stored: readonly JsonObject[],
): Run {
  const { cluster, commands } = run
  const tool = findGitOpsToolOfAny(stored)
  if (tool === undefined || isStaticCluster(cluster)) return run
  return { ...run, tool, commands: { ...commands, update: adviseCommit(tool, cluster.name) } }
}

interface Comparison {
  /** The cluster's objects, with their `managedFields`. */
  stored: readonly JsonObject[]
  wanted: readonly JsonObject[]
  /** The choices of the stored webhooks that the config lacks. */
  unstated: readonly string[]
}

/** Lists what keeps a GitOps tool from giving the cluster exactly the webhooks that are in Git. */
export function listGitOpsProblems(
  tool: GitOpsTool,
  { stored, wanted, unstated }: Comparison,
  { sync, kubectl }: Pick<Commands, 'sync' | 'kubectl'>,
): Problem[] {
  const who = describeGitOpsTool(tool)
  // Files that were generated with flags may have what the config alone does not ask for.
  const stuck = unstated.length > 0 ? [] : listStuck(stored, wanted)
  const names = stuck.map(({ object, entries }) =>
    [entries.join(', '), describeObject(object)].filter(Boolean).join(' in '),
  )
  const removals = stuck.map(({ removal }) => `\`${kubectl} ${removal}\``)
  return [
    stuck.length > 0 &&
      fail(
        'webhooks-stuck',
        `${who} cannot remove what somebody else has written and your files no longer have: ${names.join('; ')}`,
        `once ${tool.name} has applied the webhooks of your files, run ${removals.join(', and then ')}`,
      ),
    stored.some((each) => isOwnedBySync(each) && findGitOpsTool(each)) &&
      note(
        'webhooks-shared',
        `both sync and ${who} manage the webhooks, so a webhook that you remove from Git may stay in the cluster`,
        `run \`${sync} --hand-over\`, or \`${sync} --take-back\` if ${tool.name} no longer applies them`,
      ),
  ].filter((problem) => problem !== false)
}

/** Says, as an imperative, how webhooks from Git get another token. Their files have a placeholder. */
export function adviseToken(tool: GitOpsTool): string {
  return `put the newest token into the Secret from which ${describeGitOpsTool(tool)} fills the webhooks' placeholder`
}

/**
 * Returns what to add to the advice of a commit if the files no longer have an object that the tool
 * has applied. Neither tool prunes unless it is told to, and no further commit would help.
 */
export function advisePruning({ stored, wanted }: Omit<Comparison, 'unstated'>): string {
  const dropped = stored.filter((each) => findGitOpsTool(each) && !findObject(wanted, each))
  const tool = findGitOpsToolOfAny(dropped)
  if (tool === undefined) return ''
  return `. If ${tool.name} does not prune, wait until it has applied them, and then delete ${dropped.map(describeObject).join(', ')}`
}
