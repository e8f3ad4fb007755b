import { expect } from 'vitest'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { WebhookConfiguration } from '#shared/tools/webhook/types.ts'
import { getRoute } from '#shared/tools/webhook/url.ts'
import { keyAttestor } from '#test/shared/policy/documents.ts'
import { OPTIONS } from './generate-setup.ts'
import { policyDocument } from './policies.ts'
import { type Settings, subjectOf, withCondition } from './verified-list/setup.ts'

export const WITHOUT_LIST = { cluster: { replacements: undefined } }

export const OUTSIDE_LAB = withCondition("request.namespace != 'lab'")

export async function generate(documents: readonly object[], settings: Settings = WITHOUT_LIST) {
  const subject = await subjectOf(documents, settings)
  const { deployment, cluster, hash } = subject
  const options = toWebhookOptions(deployment, cluster, hash, OPTIONS)
  const policies = selectPolicies(deployment, cluster, hash)
  const generated = await generateWebhooks(policies, options)
  expect(generated.errors).toEqual([])
  return { subject, options, policies, ...generated }
}

export const toJson = (value: object) => JSON.parse(JSON.stringify(value))

/** The policies of each webhook, as in `a+b c`. */
export function listGroups({ webhooks }: WebhookConfiguration): string {
  const groups = webhooks.map((each) => getRoute(toJson(each)).slice(2).join('+'))
  return groups.sort().join(' ')
}

export const ALL = '(images.containers + images.initContainers + images.ephemeralContainers)'

export const COUNT = 'verifyImageSignatures(i, [attestors.a])'

export const PARTIAL = `images.containers.all(i, ${COUNT} > 0)`

export const verifying = (name: string, expression: string, spec: object = {}) =>
  policyDocument({
    name,
    spec: {
      ...OUTSIDE_LAB,
      attestors: [keyAttestor('a')],
      validations: [{ expression }],
      ...spec,
    },
  })

export async function isShared(expression: string, spec: object = {}, other: object = {}) {
  const others = verifying('b', `${ALL}.all(i, ${COUNT} > 0)`, other)
  return (
    listGroups((await generate([verifying('a', expression, spec), others])).validating) === 'a+b'
  )
}
