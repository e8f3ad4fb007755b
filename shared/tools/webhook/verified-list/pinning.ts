import { appliesMutations } from '../mutating.ts'
import { lastConfigurationName } from '../names.ts'
import type { GeneratedWebhooks, WebhookConfiguration, WebhookOptions } from '../types.ts'

/**
 * Moves the pinning webhooks into a configuration that sorts last, if the cluster has a verified
 * list. The API server never reinvokes a webhook that it has skipped. So if a later webhook added
 * an image to a listed Pod, that image's tag would stay unpinned.
 */
export function splitOffPinning(
  whole: WebhookConfiguration,
  { replacements, baseName }: WebhookOptions,
): Pick<GeneratedWebhooks, 'mutating' | 'pinning'> {
  if (replacements === undefined) return { mutating: whole }
  const { metadata, webhooks } = whole
  return {
    // This configuration is kept even if it is empty, so that `kubectl apply` removes the pinning
    // webhooks from the stored one.
    mutating: { ...whole, webhooks: webhooks.filter(appliesMutations) },
    pinning: {
      ...whole,
      metadata: { ...metadata, name: lastConfigurationName(baseName) },
      webhooks: webhooks.filter((each) => !appliesMutations(each)),
    },
  }
}
