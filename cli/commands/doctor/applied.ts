import { getDefaultNeeds } from '#cli/common/webhooks/setup.ts'
import { readText } from '#cli/files/read.ts'
import { parseWebhookPath } from '#functions/middleware/review.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { fieldAt, getName, objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { compareTexts } from '#shared/policy/types.ts'
import { validateLabelSelector } from '#shared/tools/apiserver/kinds/validation/selector.ts'
import { causeText } from '#shared/tools/apiserver/status.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { hasSafeSelector } from '#shared/tools/webhook/selectors.ts'
import { parseWebhookUrl } from '#shared/tools/webhook/url.ts'
import { parseJsonOrYaml } from '#shared/yaml.ts'
import type { AppliedWebhook, AppliedWebhooks } from './types.ts'

const PHASES = new Map([
  ['MutatingWebhookConfiguration', 'mutate'],
  ['ValidatingWebhookConfiguration', 'validate'],
])

/**
 * Reads the applied webhooks from a file, and computes those that the policies need. System
 * namespaces are included if the webhooks were generated with `--no-safe-selectors`. Throws
 * `CONFIG_INVALID`.
 */
export async function loadAppliedWebhooks(
  file: string,
  deployment: Deployment,
  cluster: ClusterConfig,
): Promise<AppliedWebhooks> {
  const applied = await readApplied(file, cluster.name)
  const isSafe = applied.webhooks.some(({ reach }) => hasSafeSelector(reach?.namespaceSelector))
  const needed = await getDefaultNeeds(deployment, cluster, isSafe)
  return { ...applied, needed }
}

/**
 * Reads this cluster's Countersign webhooks from a file of webhook configurations or Lists of them.
 * Throws `CONFIG_INVALID` for any other content: the empty file that a failed kubectl leaves must
 * not look like a cluster without webhooks.
 */
async function readApplied(
  file: string,
  cluster: string,
): Promise<Omit<AppliedWebhooks, 'needed'>> {
  const documents = parseDocuments(file, (await readText(file, 'CONFIG_INVALID')).text)
  const objects = documents.flatMap((document) => {
    const items = fieldAt(document, 'items')
    return Array.isArray(items) ? items : [document]
  })
  const configurations = objects
    .map((object) => objectAt(object))
    .filter((object) => PHASES.has(stringAt(object, 'kind')))
    // The API server calls them by name.
    .sort((a, b) => compareTexts(getName(a), getName(b)))
  const isEmptyList = documents.length > 0 && objects.length === 0
  if (configurations.length === 0 && !isEmptyList) {
    const message = `--applied ${file}: expected what \`kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations -o yaml\` prints`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const webhooks = configurations.flatMap((configuration) => {
    const phase = PHASES.get(stringAt(configuration, 'kind'))
    return objectsAt(configuration, 'webhooks')
      .flatMap((webhook) => parseWebhook(webhook, cluster, file) ?? [])
      .map(({ reach, ...call }) => ({ ...call, ...(call.phase === phase && { reach }) }))
  })
  const hasMutating = configurations.some((each) => PHASES.get(stringAt(each, 'kind')) === 'mutate')
  return { webhooks, hasMutating, configurations }
}

function parseDocuments(file: string, text: string): JsonValue[] {
  try {
    return parseJsonOrYaml(text)
  } catch (cause) {
    // Report only the position: the parser's message could quote a URL with the token.
    const place = toAdmissionError(cause, 'reading').errors[0]?.path ?? '1:1'
    const message = `--applied ${file}: invalid YAML or JSON at ${place}`
    throw new AdmissionError('CONFIG_INVALID', message, { cause })
  }
}

function parseWebhook(
  webhook: JsonObject,
  cluster: string,
  file: string,
): Required<AppliedWebhook> | undefined {
  const url = parseWebhookUrl(webhook)
  if (url?.cluster !== cluster) return undefined
  const { path, scope, phase } = url
  const [error] = ['namespaceSelector', 'objectSelector'].flatMap((field) =>
    validateLabelSelector(objectAt(webhook, field), field),
  )
  if (error !== undefined) {
    const message = `--applied ${file}: invalid webhook ${stringAt(webhook, 'name')}: ${causeText(error)}`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  const { policies: names, hashes } = parseWebhookPath(path)
  return {
    scope,
    phase,
    names,
    hashes,
    reach: readReach(webhook),
  }
}
