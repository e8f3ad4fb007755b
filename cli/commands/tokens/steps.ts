import type { ClusterConfig } from '#shared/deployment/config.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { formatCommand, type TokenOptions } from './entry.ts'

// The steps that follow a change of tokens, in an order that never locks the cluster out.

export function listFirstSteps(options: TokenOptions, cluster: ClusterConfig): string[] {
  return ['Deploy.', ...listNewTokenSteps(options, cluster)]
}

export function listRotationSteps(options: TokenOptions, cluster: ClusterConfig): string[] {
  return [
    ...listFirstSteps(options, cluster),
    `Run ${formatCommand(options, 'tokens revoke')}.`,
    'Deploy again. From then on only the new token is accepted.',
  ]
}

/** The steps that bring the newest token to every place that holds one. */
export function listNewTokenSteps(
  options: TokenOptions,
  cluster: ClusterConfig,
  tokenFlags: readonly string[] = [],
): string[] {
  const { name, imageReview, controller } = cluster
  const sync = formatCommand(options, 'sync', ...tokenFlags)
  const files = ['--flavour', 'image-policy', '--out', `out/${name}`]
  return [
    isStaticCluster(cluster)
      ? `Run ${formatCommand(options, 'webhooks', ...tokenFlags, '--out', `out/${name}`)} with your usual options, and install the files on every API server.`
      : `${imageReview ? 'If the cluster has webhooks too, run' : 'Run'} ${sync}. With Flux or Argo CD, put the token into their Secret instead; with static webhooks, install what \`countersign webhooks\` writes.`,
    imageReview &&
      `Run ${formatCommand(options, 'webhooks', ...files)}, or your usual command with --image-policy. Install the files on every API server, and restart it.`,
    controller?.webhookTokenEnv &&
      `Store the token in the controller's ${controller.webhookTokenEnv}.`,
  ].filter((step) => typeof step === 'string')
}

export function formatSteps(steps: readonly string[]): string {
  return `Next:\n${steps.map((step, index) => `  ${index + 1}. ${step}\n`).join('')}`
}
