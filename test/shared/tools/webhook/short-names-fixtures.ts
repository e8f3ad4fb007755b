import { expect } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { parseWebhookPath } from '#functions/middleware/webhook-url.ts'
import { createNameExpander } from '#shared/deployment/url-names.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import { OPTIONS } from './generate-setup.ts'
import { compiled, type PolicyText } from './policies.ts'

export const SHORT = { policySet: '0123456789ab' }

export const many = (count: number, more: (at: number) => PolicyText = () => ({})): PolicyText[] =>
  Array.from({ length: count }, (_, at) => ({ name: `p-${at}`, ...more(at) }))

export async function listUrls(
  policies: readonly CompiledPolicy[],
  options: Partial<WebhookOptions>,
) {
  const { configurations, errors } = await generateWebhooks(policies, {
    ...OPTIONS,
    ...options,
  })
  expect(errors).toEqual([])
  const paths = configurations
    .flatMap(({ webhooks }) => webhooks)
    .map(({ clientConfig: { url, service } }) => service?.path ?? new URL(url ?? '').pathname)
  return { paths, urls: paths.map(parseWebhookPath) }
}

export const documents = many(6)

const [url] = (await listUrls(await compiled(...documents), SHORT)).urls

export const [name = ''] = url?.policies ?? []

export const isKnown = async (others: PolicyText[], asked = name, cluster = {}) => {
  const expand = createNameExpander({ policies: await compiled(...others) }, cluster, nodeHash)
  return expand('ivpol', { policies: [asked] }).policies.join() !== asked
}
