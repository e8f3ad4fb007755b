import { listCommands } from '#cli/common/status/commands.ts'
import { type Diagnosis, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { AdmissionError } from '#shared/errors.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { findUnstatedChoices } from '#shared/tools/fleet/inspect/cluster/flag-choices.ts'
import { describeGitOpsTool } from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { listGitOpsProblems } from '#shared/tools/fleet/inspect/gitops-problems.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { type DeployedCluster, generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import type { ProbeTarget } from './types.ts'

const CHECK = 'managers'

/** Checks that a GitOps tool alone decides which webhooks the cluster has. Silent without a tool. */
export async function checkManagers(
  subject: DeployedCluster,
  { applied, token }: Pick<ProbeTarget, 'applied' | 'token'>,
  options: { config: string; kubeconfig?: string },
): Promise<Diagnosis[]> {
  const { cluster } = subject
  if (applied?.tool === undefined || isStaticCluster(cluster)) return []
  const { tool, own: stored, configurations } = applied
  const applies = `${describeGitOpsTool(tool)} applies the webhooks`
  if (stored.every((each) => objectsAt(each, 'metadata', 'managedFields').length === 0)) {
    const found = `${applies}, but the file has no managedFields, so it does not show whether ${tool.name} can remove a webhook`
    return [skip(CHECK, found, 'add --show-managed-fields to `kubectl get`')]
  }
  const caBundle = stored
    .flatMap(getWebhooks)
    .map((webhook) => stringAt(webhook, 'clientConfig', 'caBundle'))
    .find(Boolean)
  try {
    const { wanted } = await generateObjects(subject, token, caBundle, configurations)
    const unstated = findUnstatedChoices(stored, wanted, cluster.webhooks ?? {})
    const commands = listCommands(cluster, options)
    const problems = listGitOpsProblems(tool, { stored, wanted, unstated }, commands)
    const found = problems.map(({ message, fix = '' }) => warn(CHECK, message, fix))
    if (unstated.length === 0) return found.length > 0 ? found : [ok(CHECK, applies)]
    const why = `${applies}, but the config lacks some of their settings, so doctor cannot tell which entries are left over`
    return [...found, skip(CHECK, why, unstated.join('; '))]
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    return [skip(CHECK, `${applies}, but yours could not be generated: ${thrown.message}`)]
  }
}
