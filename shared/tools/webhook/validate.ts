import { fromBase64, fromUtf8 } from '../../bytes.ts'
import { OLDEST_MINOR } from '../../cel/compile/profiles.ts'
import type { Diagnostic } from '../../errors.ts'
import { parseJson } from '../../json.ts'
import { checkWebhookConfiguration } from '../apiserver/configuration/webhooks.ts'
import { checkUrl, describeUnparsedUrl } from '../apiserver/kinds/validation/client-config.ts'
import { ObjectField } from '../apiserver/kinds/validation/field.ts'
import { checkObjectMeta } from '../apiserver/kinds/validation/metadata.ts'
import { dnsSubdomainErrors } from '../apiserver/kinds/validation/names.ts'
import { causeText, type FieldError } from '../apiserver/status.ts'
import { NOT_LISTED, NOT_PASSING } from '../apiserver/verified-list.ts'
import { STATIC_SUFFIX } from './names.ts'
import type { Webhook, WebhookConfiguration, WebhookOptions } from './types.ts'

/**
 * Lists every reason why the API server would reject a generated configuration, or could not call
 * its webhooks. Paths begin with the kind.
 */
export function validateWebhookConfiguration(
  configuration: WebhookConfiguration,
  { minor = OLDEST_MINOR, isStatic = false }: Pick<WebhookOptions, 'minor' | 'isStatic'> = {},
): Diagnostic[] {
  const root = new ObjectField(parseJson(JSON.stringify(configuration)))
  checkObjectMeta(root.at('metadata'), dnsSubdomainErrors)
  checkSuffix(root.at('metadata').at('name'), isStatic)
  checkWebhookConfiguration(root, minor)
  for (const webhook of root.at('webhooks').items) checkClient(webhook.at('clientConfig'), isStatic)
  return root.errors.map((error) => ({
    path: `${root.at('kind').text} ${error.path}`,
    message: causeWithoutToken(error),
  }))
}

function checkSuffix(name: ObjectField, isStatic: boolean): void {
  if (name.text.endsWith(STATIC_SUFFIX) === isStatic) return
  name.invalid(
    isStatic
      ? `names in manifest-based admission end in ${STATIC_SUFFIX}`
      : `${STATIC_SUFFIX} is reserved for manifest-based admission`,
  )
}

function checkClient(client: ObjectField, isStatic: boolean): void {
  if (isStatic)
    client.at('service').ifSet?.forbidden('manifest-based webhooks are called by url only')
  const caBundle = client.at('caBundle')
  // The API server would store it, and then fail on every call.
  if (caBundle.isSet && !isPem(caBundle.text)) {
    caBundle.report('Invalid value', 'must be the base64 of PEM certificates')
  }
}

function isPem(base64: string): boolean {
  const bytes = fromBase64(base64)
  return bytes !== undefined && fromUtf8(bytes).includes('-----BEGIN CERTIFICATE-----')
}

/** All errors that the API server's validation reports for a webhook URL. */
export function findUrlErrors(url: string): string[] {
  const field = new ObjectField(url, 'clientConfig.url')
  checkUrl(field)
  return field.errors.map(causeWithoutToken)
}

/** The API server's text, but without what it quotes of a URL or path: that holds the cluster's token. */
function causeWithoutToken(error: FieldError): string {
  if (!/clientConfig\.(url|service\.path)$/.test(error.path)) return causeText(error)
  // The API server reports a URL that it cannot parse as missing.
  return `${error.type}: ${error.type === 'Required value' ? describeUnparsedUrl() : error.detail}`
}

/**
 * Validates a configuration without compiling the conditions in `compiled` again, and adds its own
 * to them if it is valid. The clusters of one plan have the same version, and their conditions
 * differ only in the hashes of their lists. So a condition with a hash is known by its place.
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
      const hasHash = [NOT_LISTED, NOT_PASSING].includes(condition.name)
      const key = hasHash
        ? `${configuration.kind} ${webhook.name} ${condition.name}`
        : `CEL ${condition.expression}`
      if (compiled.has(key)) return { ...condition, expression: 'true' }
      untried.push(key)
      return condition
    }),
  })
  const webhooks = configuration.webhooks.map(withoutCompiled)
  const errors = validateWebhookConfiguration({ ...configuration, webhooks }, options)
  if (errors.length === 0) for (const key of untried) compiled.add(key)
  return errors
}
