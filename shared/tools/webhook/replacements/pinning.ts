import { appliesMutations } from '../mutating.ts'
import { lastConfigurationName } from '../names.ts'
import type { GeneratedWebhooks, WebhookConfiguration, WebhookOptions } from '../types.ts'

/**
 * The API server never reinvokes a webhook that it has skipped. So those that may skip a listed Pod
 * must come after every webhook that adds an image, or its tag would stay unpinned.
 */
export function splitOffPinning(
  whole: WebhookConfiguration,
  { replacements, baseName }: WebhookOptions,
): Pick<GeneratedWebhooks, 'mutating' | 'pinning'> {
  if (replacements === undefined) return { mutating: whole }
  const { metadata, webhooks } = whole
  return {
    // It stays even if it is empty, so that `kubectl apply` takes the others out of it.
    mutating: { ...whole, webhooks: webhooks.filter(appliesMutations) },
    pinning: {
      ...whole,
      metadata: { ...metadata, name: lastConfigurationName(baseName) },
      webhooks: webhooks.filter((each) => !appliesMutations(each)),
    },
  }
}
