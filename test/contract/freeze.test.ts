import type { ServerResponse } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import type { Config } from '#shared/deployment/config.ts'
import { pod, review } from '#test/fakes/review.ts'
import { startSink } from '#test/fakes/sink.ts'
import {
  bundleOf,
  configWith,
  deploymentOf as deploymentWith,
  forbids,
  newKey,
} from '../functions/policy-bundle/setup.ts'
import { deploymentOf, ENV, type Served, serve, TOKEN } from './deploy.ts'
import { startLambda } from './runtimes/lambda.ts'

// The process is stopped between invocations. Meanwhile a service closes the connection of a call
// that was under way, as it would after some idle seconds.

/** A service that answers with `state.body`, unless `state.isHeld`. */
async function startService() {
  const state = { isHeld: false, body: '' as string | Uint8Array, held: [] as ServerResponse[] }
  const service = await startSink((response) => {
    if (state.isHeld) state.held.push(response)
    else response.end(state.body)
  })
  onTestFinished(service.close)
  return Object.assign(state, service)
}

async function start(served: Served, service: Awaited<ReturnType<typeof startService>>) {
  const entry = served.bundles['lambda/validate']
  const lambda = await startLambda({ entry, frontDoor: 'function-url', env: ENV })
  onTestFinished(() => lambda.close().then(served.close))
  async function admits(tag: string): Promise<boolean> {
    const response = await fetch(`${lambda.url}/v1/prod/${TOKEN}/ivpol/validate?timeout=30s`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(review({ object: pod(`registry.example/web:${tag}`) })),
    })
    return JSON.parse(await response.text()).response.allowed
  }
  /** Sends a review whose call to the service is cut short by the freeze. */
  async function interrupt(tag: string): Promise<void> {
    service.isHeld = true
    await lambda.whileAwake(async () => {
      await admits(tag)
      await expect.poll(() => service.held.length).toBeGreaterThan(0)
    })
    await expect.poll(lambda.isFrozen).toBe(true)
    for (const response of service.held.splice(0)) response.destroy()
    service.isHeld = false
  }
  const logged = (event: string) =>
    lambda.lines
      .filter((line) => line.includes(`"event":"${event}"`))
      .map((line) => JSON.parse(line))
  return { lambda, admits, interrupt, logged }
}

test('an event outlasts more freezes than it has tries, and a ping sends it with the same id', async () => {
  const sink = await startService()
  const events = { include: ['fail'], sinks: [{ kind: 'http', url: sink.url }] }
  const served = await serve(await deploymentOf([forbids('bad')], { events }))
  const { lambda, admits, interrupt, logged } = await start(served, sink)
  await lambda.invoke({ countersign: 'ping' })
  await lambda.whileAwake(async () => {
    await admits('bad')
    await expect.poll(() => sink.received.length).toBe(1)
  })
  for (const tag of ['bad', 'good']) await interrupt(tag)
  await lambda.invoke({ countersign: 'ping' })
  const [, ...copies] = sink.received.map(({ body }) => JSON.parse(body).id)
  expect(copies).toEqual(Array(3).fill(copies[0]))
  expect(logged('sink')).toEqual([])
})

test('a look for a policy bundle that a freeze cuts short is no fault, and the bundle arrives', async () => {
  const [store, key] = [await startService(), newKey()]
  const usual = configWith({ url: store.url }, key)
  const config = {
    ...usual,
    policyBundle: { ...usual.policyBundle, refreshSeconds: 0.001 },
  } as Config
  const publish = async (tag: string, sequence: number) => {
    const deployment = await deploymentWith([forbids(tag)], config)
    store.body = await bundleOf(deployment, key, { sequence, issuedAt: Date.now() })
  }
  await publish('first', 1)
  const served = await serve(await deploymentWith([forbids('built')], config))
  const { admits, interrupt, logged } = await start(served, store)
  await expect.poll(() => admits('first')).toBe(false)
  await interrupt('first')
  await publish('second', 2)
  await expect.poll(() => admits('second')).toBe(false)
  expect(logged('policy-bundle').filter(({ policyBundleFaults }) => policyBundleFaults)).toEqual([])
})
