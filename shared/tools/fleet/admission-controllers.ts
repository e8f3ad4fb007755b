import type { KubeClient } from '../../cluster/kube-client.ts'
import { stringAt } from '../../json/fields.ts'
import { matchesLabels, NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import { compareTexts } from '../../policy/types.ts'
import type { PlatformName } from '../webhook/platforms.ts'
import { getSafeSelector, matchesSelectors } from '../webhook/selectors.ts'
import { parseWebhookUrl } from '../webhook/url.ts'
import { listNamespaces, selectForPods } from './inspect/dry-run/namespaces.ts'
import { getServiceNamespace, listAllWebhooks } from './inspect/dry-run/refusing-webhooks.ts'

export interface ControllerNamespace {
  namespace: string
  /** The name of one of the controller's webhooks. */
  webhook: string
  /**
   * True if the webhook skips this namespace but covers new ones, which suggests that the namespace
   * is the controller's own.
   */
  isOwn: boolean
}

/**
 * The labels of a new namespace. The empty name matches no selector that names a real namespace.
 */
const NEW_NAMESPACE = { [NAMESPACE_NAME_LABEL]: '' }

/**
 * The namespaces of other admission controllers whose webhooks fail closed on new Pods, unless this
 * platform's safe selectors already leave them out. A tenant cannot fake such a controller, because
 * only an administrator can create a webhook.
 */
export async function findControllerNamespaces(
  client: KubeClient,
  platform?: PlatformName,
): Promise<ControllerNamespace[]> {
  const [namespaces, webhooks] = await Promise.all([
    listNamespaces(client),
    listAllWebhooks(client),
  ])
  const blocking = webhooks
    .filter((webhook) => parseWebhookUrl(webhook) === undefined)
    .flatMap((webhook) => selectForPods([webhook]).map((reach) => ({ webhook, reach })))
    .filter(({ reach }) => reach.failurePolicy === 'Fail')
  const selector = getSafeSelector(platform)
  return namespaces
    .filter(({ labels }) => matchesLabels(selector, labels))
    .flatMap(({ name, labels }) => {
      const here = blocking
        .filter(({ webhook }) => getServiceNamespace(webhook) === name)
        .map(({ webhook, reach }) => ({
          namespace: name,
          webhook: stringAt(webhook, 'name'),
          isOwn:
            name !== 'default' &&
            matchesSelectors(reach, NEW_NAMESPACE, {}) &&
            !matchesSelectors(reach, labels, {}),
        }))
      return here.find(({ isOwn }) => isOwn) ?? here[0] ?? []
    })
    .sort((a, b) => compareTexts(a.namespace, b.namespace))
}
