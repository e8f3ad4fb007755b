import { afterAll, describe, expect, test } from 'vitest'
import { readConfig } from '#cli/config/files.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { createWorld } from '#test/fakes/world.ts'
import { listed, load } from '#test/shared/policy/documents.ts'
import { AUDIT, createDocuments, exception } from './default-deny/setup.ts'
import { testPlainConfig } from './plain-config-setup.ts'

describe('with a config that has only the required keys', () => testPlainConfig({}))

describe('the config that the package ships', async () => {
  const world = await createWorld()
  afterAll(() => world.close())
  const { signer } = createDocuments(world)
  const { config, policyOptions } = await readConfig('infra/countersign.yaml')

  test('gives a policy that only audits webhooks that fail open', async () => {
    const { policies } = await load([signer('shop', 'release', AUDIT)], policyOptions)
    const target = { kind: 'url', base: 'https://admission.example.com/v1/example/token' } as const
    const shipped = await createDeployment(config, policies)
    const options = toWebhookOptions(shipped, config.clusters[0]!, nodeHash, { target })
    const { mutating, validating } = await generateWebhooks(policies, options)
    const webhooks = [...mutating.webhooks, ...validating.webhooks]
    expect(new Set(webhooks.map((each) => each.failurePolicy))).toEqual(new Set(['Ignore']))
  })

  test('refuses an exception that would apply in every namespace', async () => {
    const { errors } = await load([signer('shop', 'release'), exception(['shop'])], policyOptions)
    expect(listed(errors)).toEqual([expect.stringContaining('clusterWide')])
  })
})
