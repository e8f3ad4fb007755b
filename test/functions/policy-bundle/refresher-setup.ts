import { afterEach, beforeEach, expect } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import type { Bindings } from '#functions/middleware/http.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { type ObjectStore, startObjects } from '#test/fakes/object-store.ts'
import { pod, review } from '#test/fakes/review.ts'
import { holdTimers, isTimeout, useHeldTimers } from '#test/fakes/timers.ts'
import {
  bundleOf,
  configWith,
  deploymentOf,
  forbids,
  NOW,
  newKey,
  SEAL,
  type SigningOptions,
  TOKEN,
} from './setup.ts'

export const PLACE = '/policies/prod.json'
export const KEY = newKey()
export const OTHER_KEY = newKey()

export let store: ObjectStore
/** An isolate whose build forbids `built`, in a world whose time the test moves. */
export async function instance(
  bundle: object = {},
  changes: Partial<Platform> = {},
  members: object = {},
) {
  const config = configWith({ url: `${store.url}${PLACE}` }, KEY, bundle, members)
  const deployment = await deploymentOf([forbids('built')], config)
  const lines: Record<string, unknown>[] = []
  const clock = { now: NOW }
  const platform: Platform = {
    env: { SEAL },
    log: (record) => lines.push(record),
    hash: nodeHash,
    maxBodyBytes: 1e6,
    now: () => clock.now,
    ...changes,
  }
  const app = createApp(deployment, platform, ALL_PHASES)
  const work: Promise<void>[] = []
  const transport: Partial<Bindings> = { waitUntil: (done) => work.push(done) }
  const ask = async (tag: string, path = 'validate?timeout=9s') => {
    const body = JSON.stringify(review({ object: pod(`registry.example/web:${tag}`) }))
    const headers = { 'content-type': 'application/json' }
    const request = new Request(`https://x/v1/prod/${TOKEN}/ivpol/${path}`, {
      method: 'POST',
      headers,
      body,
    })
    const response = await handleRequest(app, request, transport)
    const { allowed, status, auditAnnotations } = JSON.parse(await response.text()).response
    return {
      said: allowed ? 'admitted' : status.message,
      set: auditAnnotations?.['image-policy-set'],
    }
  }
  return {
    deployment,
    config,
    platform,
    lines,
    clock,
    app,
    transport,
    ask,
    said: async (tag: string) => (await ask(tag)).said,
    /** Waits for background work to finish. */
    settled: async () => {
      await Promise.all(work.splice(0))
    },
    told: () =>
      lines
        .filter(({ event }) => event === 'policy-bundle')
        .map(({ outcome, error }) => [outcome, (error as { message?: string })?.message].flat()),
    put: async (tag: string, options: SigningOptions = {}) =>
      store.put(PLACE, await bundleOf(await deploymentOf([forbids(tag)], config), KEY, options)),
  }
}

/** Lets a review with `?timeout=1s` stop waiting for policies, while its own deadline is held. */
export function allowShortWait(isReady = () => true): void {
  holdTimers((ms) => (ms === 1000 / 3 ? !isReady() : isTimeout(ms)))
}

/** A promise, and what resolves it. */
export function withResolve() {
  let resolve = () => {}
  const promise = new Promise<void>((done) => {
    resolve = done
  })
  return { promise, resolve: () => resolve() }
}

export const denied = (tag: string) => expect.stringContaining(`no ${tag}`)

/** Registers the setup and cleanup for the tests of the calling file. */
export function useStore(): void {
  useHeldTimers()
  beforeEach(async () => {
    store = await startObjects()
  })
  afterEach(() => store.close())
}
