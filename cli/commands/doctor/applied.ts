import { getDefaultNeeds } from '#cli/common/webhooks/setup.ts'
import { readText } from '#cli/files/read.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { parseWebhookPath } from '#functions/middleware/webhook-url.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { createNameExpander } from '#shared/deployment/url-names.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { fieldAt, getName, objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { compareTexts } from '#shared/policy/types.ts'
import { validateLabelSelector } from '#shared/tools/apiserver/kinds/validation/selector.ts'
import { causeText } from '#shared/tools/apiserver/status.ts'
import { listOtherDeployments } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { findGitOpsToolOfAny } from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import {
  getKind,
  getWebhooks,
  isWebhookConfiguration,
  MUTATING,
} from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { hasSafeSelector } from '#shared/tools/webhook/selectors.ts'
import { parseWebhookUrl } from '#shared/tools/webhook/url.ts'
import { parseJsonOrYaml } from '#shared/yaml.ts'
import type { AppliedWebhooks } from './types.ts'

/** Reads the applied webhooks from a file of configurations or Lists of them. Throws `CONFIG_INVALID`. */
export async function loadAppliedWebhooks(
  file: string,
  deployment: Deployment,
  cluster: ClusterConfig,
): Promise<AppliedWebhooks> {
  const documents = parseDocuments(file, (await readText(file, 'CONFIG_INVALID')).text)
  const objects = documents.flatMap((document) => {
    const items = fieldAt(document, 'items')
    return Array.isArray(items) ? items : [document]
  })
  const configurations = objects.map((object) => objectAt(object)).filter(isWebhookConfiguration)
  // The empty file that a failed kubectl leaves must not look like a cluster without webhooks.
  const isEmptyList = documents.length > 0 && objects.length === 0
  if (configurations.length === 0 && !isEmptyList) {
    const message = `--applied ${file}: expected what \`kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations -o yaml\` prints`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
  for (const webhook of configurations.flatMap(getWebhooks))
    if (parseWebhookUrl(webhook)?.cluster === cluster.name) checkSelectors(webhook, file)
  const hasMutating = configurations.some((each) => getKind(each) === MUTATING)
  const others = listOtherDeployments(configurations, { deployment, cluster, hash: nodeHash })
  const rest = configurations.filter((each) => !others.includes(each))
  // Webhooks that seem to belong to another deployment are ignored, unless the file has no others
  // for this cluster.
  const hasOwn = listUrls(rest).some((url) => url.cluster === cluster.name)
  const applied = await describeApplied(hasOwn ? rest : configurations, deployment, cluster)
  return { ...applied, hasMutating }
}

/**
 * Finds this cluster's webhooks, and computes those that the policies need. System namespaces are
 * included if the webhooks were generated with `--no-safe-selectors`.
 */
export async function describeApplied(
  objects: readonly JsonObject[],
  deployment: Deployment,
  cluster: ClusterConfig,
): Promise<AppliedWebhooks> {
  // The API server calls them by name.
  const configurations = objects.toSorted((a, b) => compareTexts(getName(a), getName(b)))
  const expand = createNameExpander(deployment, cluster, nodeHash)
  const webhooks = configurations.flatMap((configuration) =>
    getWebhooks(configuration).flatMap((webhook) => {
      const url = parseWebhookUrl(webhook)
      if (url?.cluster !== cluster.name) return []
      const { path, scope, phase } = url
      const written = parseWebhookPath(path)
      const { policies: names } = expand(scope, written)
      const isCalled = (phase === 'mutate') === (getKind(configuration) === MUTATING)
      const named = { names, written: written.policies, hashes: written.hashes }
      return { scope, phase, ...named, ...(isCalled && { reach: readReach(webhook) }) }
    }),
  )
  const isSafe = webhooks.some(({ reach }) => hasSafeSelector(reach?.namespaceSelector))
  const needed = await getDefaultNeeds(deployment, cluster, isSafe)
  const own = configurations.filter((each) =>
    listUrls([each]).some((url) => url.cluster === cluster.name),
  )
  return {
    webhooks,
    hasMutating: true,
    configurations,
    own,
    tool: findGitOpsToolOfAny(own),
    needed,
  }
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

function checkSelectors(webhook: JsonObject, file: string): void {
  const [error] = ['namespaceSelector', 'objectSelector'].flatMap((field) =>
    validateLabelSelector(objectAt(webhook, field), field),
  )
  if (error === undefined) return
  const message = `--applied ${file}: invalid webhook ${stringAt(webhook, 'name')}: ${causeText(error)}`
  throw new AdmissionError('CONFIG_INVALID', message)
}
