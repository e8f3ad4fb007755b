import { quoteForShell } from '#cli/common/output/shell.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Commands } from '#shared/tools/fleet/inspect/problems.ts'
import { adviseInstall, isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'

/** The commands that advice names. They repeat the flags of this run, so that they can be pasted. */
export function listCommands(
  cluster: ClusterConfig,
  { config, kubeconfig }: { config: string; kubeconfig?: string },
): Commands {
  const { name, context = name } = cluster
  const login = kubeconfig === undefined ? [] : ['--kubeconfig', kubeconfig]
  const target = ['--cluster', name, ...(config === 'countersign.yaml' ? [] : ['--config', config])]
  const join = (...words: string[]) => words.map(quoteForShell).join(' ')
  const sync = join('countersign', 'sync', ...target, ...login)
  return {
    sync,
    update: isStaticCluster(cluster)
      ? adviseInstall(join('countersign', 'webhooks', ...target, '--out', `out/${name}`))
      : `run \`${sync}\``,
    doctor: join('countersign', 'doctor', ...target, ...login),
    kubectl: join('kubectl', ...login, '--context', context),
  }
}
