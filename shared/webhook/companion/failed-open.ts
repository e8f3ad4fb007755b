import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../seal/annotation.ts'
import { failedOpenName, withStaticSuffix } from '../names.ts'
import { HAS_CONTROLLER } from '../owned.ts'
import { mainResources } from '../rules.ts'
import type { Webhook, WebhookOptions, WebhookRule } from '../types.ts'
import { type CompanionBinding, type CompanionPolicy, withBinding } from './objects.ts'

const SEAL = `object.metadata.?annotations[?'${SEAL_ANNOTATION}']`

/** CEL: the object has outcomes, and its seal is well-formed or absent. */
const HAS_OUTCOMES =
  `object.metadata.?annotations[?'${OUTCOMES_ANNOTATION}'].hasValue() && (!${SEAL}.hasValue() || ` +
  `${SEAL}.value().matches('^v1[.][a-z0-9-]{1,32}[.][A-Za-z0-9_-]+[.][A-Za-z0-9_-]{43}$'))`

/**
 * CEL: objects that the mutate phase does not annotate. These are objects that predate it, as long
 * as no image changes, and workloads owned by a controller.
 */
const NEVER_ANNOTATED =
  `oldObject != null && !oldObject.metadata.?annotations[?'${OUTCOMES_ANNOTATION}'].hasValue() || ` +
  `request.kind.kind != 'Pod' && ${HAS_CONTROLLER}`

/** The policy and binding that warn of objects which a fail-open mutating webhook missed. */
export async function failedOpenWarning(
  webhook: Webhook,
  options: WebhookOptions,
): Promise<(CompanionPolicy | CompanionBinding)[]> {
  const { name, matchPolicy, namespaceSelector, objectSelector, matchConditions } = webhook
  const resourceRules = webhook.rules.flatMap((rule): WebhookRule[] => {
    const resources = mainResources(rule)
    return resources.length === 0 ? [] : [{ ...rule, resources }]
  })
  if (resourceRules.length === 0) return []
  return withBinding(
    {
      name: withStaticSuffix(await failedOpenName(name), options),
      failurePolicy: 'Ignore',
      actions: ['Warn', 'Audit'],
      matchConstraints: { matchPolicy, namespaceSelector, objectSelector, resourceRules },
      ...(matchConditions === undefined ? {} : { matchConditions }),
      expression: `${NEVER_ANNOTATED} || ${HAS_OUTCOMES}`,
      message:
        'no outcome of image verification: the mutate webhook did not answer and fails open, or no policy is about these images',
    },
    options,
  )
}
