import type { ClusterConfig } from '../../../../deployment/config.ts'
import { getName, objectAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { hasTrialMark } from '../../../../policy/url-hashes.ts'
import {
  configurationName,
  DEFAULT_BASE_NAME,
  fromLastName,
  KYVERNO_BASE_NAME,
} from '../../../webhook/names.ts'
import { readReach } from '../../../webhook/reach.ts'
import { hasSafeSelector } from '../../../webhook/selectors.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import { isWrittenBySync } from './managed-fields.ts'
import {
  getKind,
  getWebhooks,
  isWebhookConfiguration,
  listDenyingWebhooks,
  VALIDATING,
} from './objects.ts'

type Choices = NonNullable<ClusterConfig['webhooks']>

/**
 * Lists the choices that somebody made with the flags of `countersign webhooks` and that the config
 * does not mention. Each is a sentence that names the key to set. Objects that a sync wrote are
 * left out: they came from the config, so a removed key means its default.
 */
export function findUnstatedChoices(
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
  config: Choices,
): string[] {
  const byHand = stored.filter((object) => !isWrittenBySync(object))
  const webhooks = byHand.flatMap(getWebhooks)
  const clients = webhooks.map((webhook) => objectAt(webhook, 'clientConfig'))
  const baseName = byHand
    .filter(isWebhookConfiguration)
    .map(getBaseName)
    .find((name) => name !== DEFAULT_BASE_NAME)
  const service = clients.map(formatService).find(Boolean)
  // The webhook of a trial fails open without any flag.
  const enforcing = listDenyingWebhooks(byHand).filter(
    (each) => !hasTrialMark(parseWebhookUrl(each)?.path),
  )
  const isOpen = failsOpen(enforcing) && !failsOpen(listDenyingWebhooks(wanted))
  const hasCompanion = !byHand.every(isWebhookConfiguration)
  const isUnsafe =
    webhooks.length > 0 &&
    !webhooks.some((webhook) => hasSafeSelector(readReach(webhook).namespaceSelector))
  const hasCa = clients.some(({ caBundle }) => caBundle !== undefined)
  // Each row has the key, what was found, the value that keeps it, and the value that undoes it.
  const found: [keyof Choices, string | false | undefined, unknown, unknown][] = [
    ['baseName', baseName && `have the base name ${baseName}`, baseName, DEFAULT_BASE_NAME],
    ['service', service && 'call a Service (--service)', service, false],
    ['forceIgnore', isOpen && 'all fail open (--force-ignore)', true, false],
    ['companion', hasCompanion && 'have companion policies (--companion)', true, false],
    ['safeSelectors', isUnsafe && 'include kube-system (--no-safe-selectors)', false, true],
    ['caFile', hasCa && 'have a CA of their own (--ca-bundle)', 'its file', false],
  ]
  return found
    .filter(([key, what]) => what && config[key] === undefined)
    .map(
      ([key, what, keep, undo]) =>
        `the applied webhooks ${what}: set the cluster's webhooks.${key} to ${keep} to keep that, or to ${undo} to undo it`,
    )
}

function failsOpen(webhooks: readonly JsonObject[]): boolean {
  return webhooks.length > 0 && webhooks.every(({ failurePolicy }) => failurePolicy === 'Ignore')
}

function getBaseName(configuration: JsonObject): string {
  const phase = getKind(configuration) === VALIDATING ? 'validate' : 'mutate'
  const name = fromLastName(getName(configuration))
  return name === configurationName(phase, KYVERNO_BASE_NAME)
    ? KYVERNO_BASE_NAME
    : name.replace(`${phase}.`, '')
}

function formatService(clientConfig: JsonObject): string | undefined {
  if (clientConfig.service === undefined) return undefined
  const service = objectAt(clientConfig, 'service')
  const port = (service.port ?? 443) === 443 ? '' : `:${service.port}`
  return `${stringAt(service, 'namespace')}/${stringAt(service, 'name')}${port}`
}
