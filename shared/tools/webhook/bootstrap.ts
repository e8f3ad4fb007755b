import { KYVERNO_BASE_NAME } from './names.ts'
import type { WebhookCondition, WebhookOptions } from './types.ts'

/**
 * Excludes Nodes and CSRs, which a cluster needs before anything can run in it, as Kyverno does.
 */
const NO_BOOTSTRAP =
  '!(request.resource.group == "" && request.resource.resource == "nodes") && ' +
  '!(request.resource.group == "certificates.k8s.io" && request.resource.resource == "certificatesigningrequests")'

/**
 * The match condition that exempts bootstrap resources from fail-closed webhooks. Undefined without
 * `excludeBootstrap`.
 */
export function bootstrapCondition({
  excludeBootstrap,
  baseName,
}: Pick<WebhookOptions, 'excludeBootstrap' | 'baseName'>): WebhookCondition | undefined {
  if (!excludeBootstrap) return undefined
  const prefix = baseName === KYVERNO_BASE_NAME ? 'kyverno-' : ''
  return { name: `${prefix}exclude-bootstrap-resources`, expression: NO_BOOTSTRAP }
}
