import { objectsAt } from '../../../json/fields.ts'
import { MAX_TIMEOUT_SECONDS } from '../../../limits/review.ts'
import { compileConditions } from '../expressions/conditions.ts'
import {
  checkClientConfig,
  checkReviewVersions,
  REVIEW_VERSIONS,
} from '../kinds/validation/client-config.ts'
import type { ObjectField } from '../kinds/validation/field.ts'
import { dnsSubdomainErrors } from '../kinds/validation/names.ts'
import { checkSelector } from '../kinds/validation/selector.ts'
import { checkRule } from './rules.ts'

const SIDE_EFFECTS = ['None', 'NoneOnDryRun']

export function checkWebhookConfiguration(configuration: ObjectField, minor: number): void {
  const names = new Set<string>()
  for (const webhook of configuration.at('webhooks').items) {
    webhook.at('name').require()?.satisfies(webhookNameErrors)
    for (const rule of webhook.at('rules').items) checkRule(rule)
    checkSettings(webhook)
    checkClientConfig(webhook.at('clientConfig'))
    checkConditions(webhook, minor)
    const versions = webhook.at('admissionReviewVersions')
    if (versions.require(`must specify one of ${REVIEW_VERSIONS.join(', ')}`))
      checkReviewVersions(versions)
    webhook.at('name').ifFilled?.uniqueIn(names)
  }
}

function webhookNameErrors(name: string): string[] {
  const errors = dnsSubdomainErrors(name)
  if (errors.length > 0) return [errors.join(',')]
  return name.split('.').length < 3
    ? ['should be a domain with at least three segments separated by dots']
    : []
}

function checkSettings(webhook: ObjectField): void {
  webhook.at('failurePolicy').ifSet?.oneOf('Fail', 'Ignore')
  webhook.at('matchPolicy').ifSet?.oneOf('Equivalent', 'Exact')
  const sideEffects = webhook.at('sideEffects')
  if (sideEffects.isSet) sideEffects.oneOf(...SIDE_EFFECTS)
  else sideEffects.missing(`must specify one of ${SIDE_EFFECTS.join(', ')}`)
  const timeout = webhook.at('timeoutSeconds')
  if (timeout.isSet && (timeout.number < 1 || timeout.number > MAX_TIMEOUT_SECONDS)) {
    timeout.invalid(`the timeout value must be between 1 and ${MAX_TIMEOUT_SECONDS} seconds`)
  }
  checkSelector(webhook.at('namespaceSelector'))
  checkSelector(webhook.at('objectSelector'))
  webhook.at('reinvocationPolicy').ifSet?.oneOf('IfNeeded', 'Never')
}

function checkConditions(webhook: ObjectField, minor: number): void {
  const conditions = objectsAt(webhook.value, 'matchConditions')
  const { path } = webhook.at('matchConditions')
  for (const error of compileConditions(conditions, { minor, path }).errors) {
    webhook.errors.push(error)
  }
}
