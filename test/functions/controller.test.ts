import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createController } from '#functions/controller.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { hashOf } from '#test/fakes/review.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

test.each([
  ['its own is audited', 'prod', true],
  ['another one is not', 'lab', false],
])('of the clusters that a controller reaches, %s', async (_, called, isAudited) => {
  const controller = { server: 'https://api.shop.test', tokenEnv: 'KUBE', sync: true, audit: true }
  const clusters = ['prod', 'lab'].map((name) => ({ name, tokens: [hashOf(name)], controller }))
  const deployment = await deploymentOf([policyDocument()], { clusters })
  const url = `https://admission.shop.test/v1/${called}/token/ivpol/validate`
  const applied = {
    metadata: { name: 'validate.shop.test' },
    webhooks: [{ clientConfig: { url } }],
  }
  const run = createController(deployment, {
    env: { KUBE: 'secret' },
    fetch: async (address) =>
      Response.json({ items: address.includes('validatingwebhook') ? [applied] : [] }),
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 1000,
  })
  const { audit, errors } = await run('prod', new AbortController().signal)
  expect(audit !== undefined).toBe(isAudited)
  expect(errors.some((each) => /^audit: .*belong to cluster lab/.test(each))).toBe(!isAudited)
})
