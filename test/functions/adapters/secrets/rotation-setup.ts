import { afterEach, beforeEach, expect } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { ask } from '#test/fakes/ask.ts'
import { type SecretService, startSecrets } from '#test/fakes/secrets.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  createStoredProject,
  type Send,
  STORED,
  type StoredProject,
  sealingSecret,
} from './setup.ts'

export const REFRESH_MS = 300_000
export let aws: SecretService
export let clock: { now: number }
export let logged: object[]
export const createPlatform = (): Platform => ({
  env: aws.env,
  now: () => clock.now,
  log: (record) => void logged.push(record),
  hash: nodeHash,
  maxBodyBytes: 1e6,
})

export function startInstance({ deployment }: StoredProject): Send {
  const app = createApp(deployment, createPlatform(), ALL_PHASES)
  const headers = { 'content-type': 'application/json' }
  return async (_, path, body) =>
    (await ask(app, `https://shop.test${path}`, { method: 'POST', headers, body })).text()
}

export const between =
  (mutate: Send, validate: Send): Send =>
  (phase, ...rest) =>
    ({ mutate, validate })[phase](phase, ...rest)

const store = (pair: string) =>
  aws.values.set('seal', { first: sealingSecret(pair[0]!), second: sealingSecret(pair[1]!) })

/** What happens to a Pod between instances that have read these versions. */
export async function admitBetween(ofMutate: string, ofValidate: string) {
  const project = await createStoredProject()
  const instances: Send[] = []
  for (const pair of [ofMutate, ofValidate]) {
    store(pair)
    instances.push(startInstance(project))
    expect(await project.admit(instances.at(-1)!)).toBe('admitted')
  }
  const send = between(instances[0]!, instances[1]!)
  return { said: await project.admit(send), again: () => project.admit(send) }
}

export function useSecrets(): void {
  useHeldTimers()

  beforeEach(async () => {
    aws = await startSecrets()
    aws.values = new Map(Object.entries(STORED))
    clock = { now: Date.parse('2026-03-01T12:00:00Z') }
    logged = []
  })
  afterEach(async () => {
    await aws.close()
    expect(JSON.stringify(logged)).not.toMatch(/s3cr3t|YWFh/)
  })
}
