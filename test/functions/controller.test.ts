import { expect, onTestFinished, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { MIN_READ_INTERVAL_MS } from '#functions/adapters/secrets/store.ts'
import { createController } from '#functions/controller.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { hashOf } from '#test/fakes/review.ts'
import { startSecrets } from '#test/fakes/secrets.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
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
  expect(
    errors.some((each) => new RegExp(`^audit: .*${SYNC_SAYS.otherWebhooks('lab')}`).test(each)),
  ).toBe(!isAudited)
})

test('a stored webhook token is read for every sync, and none is used if it is missing', async () => {
  const aws = await startSecrets()
  onTestFinished(() => aws.close())
  const tokens = ['a', 'b'].map((letter) => letter.repeat(40))
  const server = 'https://api.shop.test'
  const controller = { server, tokenEnv: 'KUBE', sync: true, webhookTokenEnv: 'HOOK' }
  const deployment = await deploymentOf([policyDocument()], {
    clusters: [{ name: 'prod', tokens: tokens.map(hashOf), controller }],
    secrets: { variables: { HOOK: { secretsManager: 'hook' } } },
  })
  const calls: string[] = []
  const logged: object[] = []
  let now = Date.now()
  const run = createController(deployment, {
    env: { ...aws.env, KUBE: 'secret' },
    async fetch(address, init) {
      if (address.startsWith('http://127.0.0.1:')) return fetch(address, init)
      calls.push(address)
      // The deployment is down, so a sync ends after it has called it with the token.
      return Response.json({ items: [] }, { status: address.startsWith(server) ? 200 : 503 })
    },
    now: () => now,
    log: (record) => void logged.push(record),
    hash: nodeHash,
    maxBodyBytes: 1000,
  })
  const { errors } = await run('prod', new AbortController().signal)
  expect(errors).toEqual([expect.stringContaining('sync: variable HOOK cannot be read')])
  expect(calls).toEqual([])
  for (const token of tokens) {
    aws.values.set('hook', token)
    now += MIN_READ_INTERVAL_MS
    await run('prod', new AbortController().signal)
    expect(calls.at(-1)).toContain(`/v1/prod/${token}/`)
    expect(JSON.stringify(logged)).not.toContain(token)
  }
})
