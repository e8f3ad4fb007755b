import { createServer } from 'node:https'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { Config } from '#shared/deployment/config.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { startObjects } from '#test/fakes/object-store.ts'
import { hashOf } from '#test/fakes/review.ts'
import { recordsOf } from '#test/fakes/served.ts'
import {
  bundleOf,
  configWith,
  deploymentOf,
  forbids,
  newKey,
} from '../functions/policy-bundle/setup.ts'
import { ENV, type Served, serve, TOKEN } from './deploy.ts'
import { startLambda } from './runtimes/lambda.ts'
import { startWorker } from './runtimes/workerd.ts'

const PLACE = '/policies/prod.json'
const BUNDLES = ['lambda/controller', 'controller-worker'] as const
const KEY = newKey()
const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
const workspace = new Workspace()
const store = await startObjects()

const image = `registry.example/web:old`
const LISTS: Record<string, object[]> = {
  '/api/v1/namespaces': [{ metadata: { name: 'shop' } }],
  '/api/v1/pods': [
    {
      metadata: { name: 'web', namespace: 'shop', uid: 'a' },
      spec: { containers: [{ name: 'app', image: `${image}@sha256:${'a'.repeat(64)}` }] },
      status: { phase: 'Running' },
    },
  ],
}

/** An API server that lists one Pod and refuses all about webhooks. It notes who asked. */
const logins: string[] = []
const api = createServer(tls, ({ url = '', headers }, response) => {
  logins.push(headers.authorization ?? '')
  const isRefused = url.includes('admissionregistration')
  const items = LISTS[url.split('?')[0] ?? ''] ?? []
  response.statusCode = isRefused ? 403 : 200
  const version = url.startsWith('/version') && { major: '1', minor: '34' }
  response.end(JSON.stringify(isRefused ? { kind: 'Status', message: 'no' } : version || { items }))
})
const server = `https://127.0.0.1:${await listenLocally(api)}`

const CONTROLLERS = {
  token: { server, tokenEnv: 'KUBE_TOKEN', audit: true, inventory: true },
  eks: { server, eks: { cluster: 'prod', region: 'eu-west-1' }, audit: true },
  sync: { server, tokenEnv: 'KUBE_TOKEN', sync: true, audit: true },
  unset: { server, tokenEnv: 'UNSET', audit: true },
}
const NAMES = Object.keys(CONTROLLERS)
const env = { ...ENV, KUBE_TOKEN: 'kube-secret' }

/** Each gives a function that runs one cluster and says whether the invocation succeeded. */
const RUNTIMES = {
  async Lambda({ bundles }: Served) {
    const lambda = await startLambda({
      entry: bundles['lambda/controller'],
      frontDoor: 'http-api',
      env: { ...env, NODE_EXTRA_CA_CERTS: workspace.write('ca.pem', tls.ca) },
      timeoutMs: 60_000,
    })
    const invoke = async (cluster: string) => (await lambda.invoke({ cluster })).status === 'result'
    return { ...lambda, invoke }
  },
  async Worker({ bundles }: Served) {
    const worker = await startWorker(bundles['controller-worker'], env, { ca: tls.ca })
    return {
      ...worker,
      invoke: (cluster: string) => worker.schedule(NAMES.indexOf(cluster) * 60_000),
    }
  },
}

let config: Config
let served: Served
beforeAll(async () => {
  const clusters = Object.entries(CONTROLLERS).map(([name, controller]) => ({
    name,
    tokens: [hashOf(TOKEN + name)],
    controller,
  }))
  const members = { clusters, endpoint: 'https://127.0.0.1:1' }
  config = configWith({ url: store.url + PLACE }, KEY, { onUnavailable: 'embedded' }, members)
  served = await serve(await deploymentOf([forbids('built')], config), BUNDLES)
}, 120_000)
afterAll(() => Promise.all([served.close(), store.close(), closeServer(api), workspace.close()]))

async function publish(sequence: number, key = KEY) {
  const validations = [{ expression: "!object.metadata.name.startsWith('web')", message: 'no web' }]
  const deployment = await deploymentOf([forbids('', { validations })], config)
  store.put(PLACE, await bundleOf(deployment, key, { sequence, issuedAt: Date.now() }))
}

describe.each(Object.entries(RUNTIMES))('the controller on %s', (runtime, open) => {
  async function start() {
    const { invoke, lines, close } = await open(served)
    onTestFinished(close)
    const records = (word = '"controller"') =>
      recordsOf(
        lines
          .filter((line) => line.includes(word))
          .map((line) => `${line}\n`)
          .join(''),
      )
    return async (cluster: string) => {
      logins.length = 0
      const [before, seen] = [records().length, lines.length]
      const isOk = await invoke(cluster)
      await expect.poll(() => records(), { timeout: 20_000 }).toHaveLength(before + 1)
      // The inventory follows the run's record.
      if (cluster === 'token')
        await expect.poll(() => lines.slice(seen).join()).toContain('inventory-end')
      expect(lines.join()).not.toMatch(/kube-secret|k8s-aws-v1/)
      const inventory = records('"event":"inventory')
      return { isOk, inventory, logins: [...new Set(logins)], ...records().at(-1) }
    }
  }

  test('audits one cluster by the published policies, with its own login', async () => {
    await publish(1)
    const run = await start()
    const audit = { pods: 1, findings: 1, unknown: 0 }
    expect(await run('token')).toMatchObject({
      isOk: true,
      cluster: 'token',
      version: packageVersion(),
      build: packageBuild(),
      sequence: 1,
      inventory: [
        { name: 'web', image, pods: 1 },
        { event: 'inventory-end', lines: 1 },
      ],
      audit,
      logins: ['Bearer kube-secret'],
      ...(runtime === 'Lambda' && { controllerSuccess: 1, auditFindings: 1 }),
    })
    expect(await run('eks')).toMatchObject({
      audit,
      logins: [expect.stringMatching(/^Bearer k8s-aws-v1\./)],
    })
    expect(await run('sync')).toMatchObject({
      isOk: false,
      audit,
      errors: [expect.stringMatching(/^sync: .*403/)],
    })
    expect(await run('unset')).toMatchObject({
      isOk: false,
      logins: [],
      errors: [expect.stringContaining('UNSET is not set')],
    })
  }, 120_000)

  test('does not call the cluster when the bundle is older, forged or gone', async () => {
    await publish(2)
    const run = await start()
    expect(await run('token')).toMatchObject({ isOk: true, sequence: 2 })
    for (const [spoil, why] of [
      [() => publish(1), /outdated/],
      [() => publish(3, newKey()), /sign/],
      [async () => store.delete(PLACE), /404|no such/],
    ] as const) {
      await spoil()
      expect(await run('sync')).toMatchObject({
        isOk: false,
        logins: [],
        errors: [expect.stringMatching(why)],
      })
    }
  }, 120_000)
})

test('a deployment without a controller gets no bundle of one', async () => {
  const plain = await serve(
    await deploymentOf([forbids('built')], configWith({ url: store.url }, KEY)),
    BUNDLES,
  )
  onTestFinished(plain.close)
  expect(plain.bundles).toEqual({})
}, 120_000)
