import { createServer } from 'node:http'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { hashOf } from '#test/fakes/review.ts'
import { configWith, deploymentOf, forbids, newKey } from '../functions/policy-bundle/setup.ts'
import { ENV, type Served, serve, TOKEN } from './deploy.ts'
import { startWorker } from './runtimes/workerd.ts'

const ENDPOINTS = {
  own: 'https://shop-gate.shop.workers.dev',
  other: 'https://other.shop.workers.dev',
  domain: 'https://shop-gate.shop.test',
}

/** All that is outside the Workers: an empty cluster, and Cloudflare's answer for workers.dev. */
const calls: string[] = []
const outside = createServer(({ method, url = '', headers: { host = '' } }, response) => {
  calls.push(`${method} ${host}`)
  if (host !== 'api.shop.test') {
    response.writeHead(404).end(host.endsWith('.workers.dev') ? 'error code: 1042' : 'not found')
    return
  }
  response.statusCode = method === 'GET' ? 200 : 403
  response.end(
    JSON.stringify(url.includes('/version') ? { major: '1', minor: '34' } : { items: [] }),
  )
})
const port = await listenLocally(outside)

let served: Served
beforeAll(async () => {
  const clusters = Object.entries(ENDPOINTS).map(([name, endpoint]) => ({
    name,
    tokens: [hashOf(TOKEN + name)],
    webhooks: { endpoint },
    controller: {
      server: 'https://api.shop.test',
      tokenEnv: 'KUBE_TOKEN',
      webhookTokenEnv: 'WEBHOOK_TOKEN',
      sync: true,
    },
  }))
  const members = { clusters, endpoint: ENDPOINTS.own }
  const { policyBundle, ...config } = configWith({ url: 'https://b.test/a' }, newKey(), {}, members)
  served = await serve(await deploymentOf([forbids('built')], config), [
    'worker',
    'controller-worker',
  ])
}, 120_000)
afterAll(() => Promise.all([served.close(), closeServer(outside)]))

test.each([
  [
    'calls its own endpoint through the binding, and goes on to write',
    'own',
    true,
    /403/,
    'PATCH api.shop.test',
  ],
  [
    'names the binding that it lacks',
    'own',
    false,
    /1042.+service binding/,
    'POST shop-gate.shop.workers.dev',
  ],
  [
    'does not take the bound Worker for another',
    'other',
    true,
    /1042/,
    'POST other.shop.workers.dev',
  ],
  [
    'calls a domain as the cluster would',
    'domain',
    true,
    /token \(404\)/,
    'POST shop-gate.shop.test',
  ],
])("the controller's Worker %s", { timeout: 60_000 }, async (_, cluster, isBound, error, call) => {
  const worker = await startWorker(
    served.bundles['controller-worker'],
    { ...ENV, KUBE_TOKEN: 'kube', WEBHOOK_TOKEN: TOKEN + cluster },
    {
      outside: `127.0.0.1:${port}`,
      services: isBound ? { WORKER_SHOP_GATE: served.bundles.worker } : {},
    },
  )
  onTestFinished(worker.close)
  calls.length = 0
  await worker.schedule(Object.keys(ENDPOINTS).indexOf(cluster) * 60_000)
  await expect
    .poll(() => worker.lines.find((line) => line.includes('"event":"controller"')))
    .toMatch(error)
  expect([...new Set(calls.filter((each) => !each.startsWith('GET')))]).toEqual([call])
})
