import type { Diagnostic } from '../../errors.ts'
import type { Webhook, WebhookConfiguration, WebhookOptions } from './types.ts'
import { validateWebhookConfiguration } from './validate.ts'
import { blankAskedHashes } from './verified-list/conditions.ts'

/**
 * Validates a configuration without compiling the conditions in `compiled` again, and adds its own
 * to them if it is valid. The clusters of one plan have the same version, and their conditions
 * differ only in the hashes of their lists.
 */
export function validateOnce(
  configuration: WebhookConfiguration,
  options: WebhookOptions,
  compiled: Set<string>,
): Diagnostic[] {
  const untried: string[] = []
  const withoutCompiled = ({ matchConditions = [], ...webhook }: Webhook): Webhook => ({
    ...webhook,
    matchConditions: matchConditions.map((condition) => {
      const blanked = blankAskedHashes(condition.expression)
      if (compiled.has(blanked)) return { ...condition, expression: 'true' }
      untried.push(blanked)
      return condition
    }),
  })
  const webhooks = configuration.webhooks.map(withoutCompiled)
  const errors = validateWebhookConfiguration({ ...configuration, webhooks }, options)
  if (errors.length === 0) for (const expression of untried) compiled.add(expression)
  return errors
}
