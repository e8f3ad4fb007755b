import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { keepsDigestsOnly } from '#shared/tools/webhook/keep-digests.ts'
import { NOT_API_SERVER } from '#shared/tools/webhook/own-requests.ts'
import { NOT_OWNED } from '#shared/tools/webhook/owned.ts'
import type { WebhookConfiguration } from '#shared/tools/webhook/types.ts'

/** What a document of a test says; everything else is the least that a policy needs. */
export interface PolicyText {
  name?: string
  namespace?: string
  spec?: Record<string, unknown>
  /** A ValidatingPolicy instead of an image policy. */
  isValidating?: boolean
}

export const POD_RULE = {
  apiGroups: [''],
  apiVersions: ['v1'],
  operations: ['CREATE', 'UPDATE'],
  resources: ['pods'],
}

/** With this, the least image policy is no default deny, which also matches `kubectl debug`. */
export const NOT_REQUIRED = { validationConfigurations: { required: false } }

/** A policy document about Pods; with a namespace, a namespaced one. */
export function policyDocument({
  name = 'p',
  namespace,
  spec = {},
  isValidating,
}: PolicyText): object {
  return {
    apiVersion: 'policies.kyverno.io/v1beta1',
    kind: `${namespace === undefined ? '' : 'Namespaced'}${isValidating ? '' : 'Image'}ValidatingPolicy`,
    metadata: { name, ...(namespace === undefined ? {} : { namespace }) },
    spec: {
      validationActions: ['Deny'],
      matchConstraints: { resourceRules: [POD_RULE] },
      ...(isValidating ? {} : { attestors: [] }),
      validations: [{ expression: 'true' }],
      ...spec,
    },
  }
}

/** The policies of these documents, compiled. Fails where one has an error. */
export async function compiled(...documents: readonly PolicyText[]): Promise<CompiledPolicy[]> {
  const files = documents.map((document, index) => ({
    name: `${index}.yaml`,
    text: JSON.stringify(policyDocument(document)),
  }))
  const { policies, errors } = await loadPolicies(files)
  if (errors.length > 0) throw new TypeError(JSON.stringify(errors))
  return [...policies]
}

/** A configuration without what Kyverno has no counterpart of: the conditions about owners and the API server, and webhooks that keep digests. */
export function withoutOurs(configuration: WebhookConfiguration): WebhookConfiguration {
  const webhooks = configuration.webhooks
    .filter((webhook) => !keepsDigestsOnly(webhook))
    .map(({ matchConditions: all = [], ...webhook }) => {
      const matchConditions = all.filter(
        ({ name }) => name !== NOT_OWNED && name !== NOT_API_SERVER,
      )
      return matchConditions.length === 0 ? webhook : { ...webhook, matchConditions }
    })
  return { ...configuration, webhooks }
}
