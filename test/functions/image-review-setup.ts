import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { ANY_REACH, type CompiledPolicy } from '#shared/policy/types.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import { hashOf } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, NO_KMS, type PushedImage, policyText, type World } from '#test/fakes/world.ts'

/** The ImagePolicyWebhook backend, from HTTP to the registry: what it must admit and deny. */

export const TOKEN = 'tokentokentokentokentokentoken22'

export let world: World
export let signed: PushedImage
export let unsigned: PushedImage
export let audited: PushedImage

interface Answer {
  status: number
  allowed: boolean
  /** It lacks the failing images of a policy that has rejected them. */
  reason: string | undefined
  annotations: Record<string, string>
}

interface Backend {
  /** Asks about images; whatever else is given replaces members of the spec. */
  ask(images: readonly string[] | undefined, spec?: object, query?: string): Promise<Answer>
  send(
    body: string | Uint8Array,
    path?: string,
    headers?: Record<string, string>,
  ): Promise<Response>
  lines: Record<string, unknown>[]
}

export interface Setup {
  policies?: readonly string[]
  cluster?: object
  members?: object
  platform?: Partial<Platform>
  make?: (deployment: Deployment, platform: Platform) => ReturnType<typeof createApp>
}

export function configOf({ cluster = {}, members = {} }: Setup) {
  const tokens = [hashOf(TOKEN)]
  return parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [world.registry.host] },
    clusters: [
      { name: 'prod', tokens, imageReview: true, ...cluster },
      { name: 'webhooks-only', tokens },
    ],
    ...members,
  })
}

export async function policiesIn(texts: readonly string[]): Promise<readonly CompiledPolicy[]> {
  const files = texts.map((text, index) => ({ name: `${index}.yaml`, text }))
  const { policies, errors } = await loadPolicies(files, {
    kmsRegion: 'eu-central-1',
    exceptions: ANY_REACH,
  })
  expect(errors).toEqual([])
  return policies
}

export async function backend(setup: Setup = {}): Promise<Backend> {
  const { policies = [policy()], platform = {}, make } = setup
  return served(await createDeployment(configOf(setup), await policiesIn(policies)), platform, make)
}

export function served(
  deployment: Deployment,
  platform: Partial<Platform> = {},
  make: Setup['make'] = (...args) => createApp(...args, ALL_PHASES),
): Backend {
  const lines: Record<string, unknown>[] = []
  const app = make(deployment, {
    env: { SEAL: Buffer.alloc(32, 7).toString('base64') },
    log: (record) => lines.push(record),
    hash: nodeHash,
    maxBodyBytes: 1_000_000,
    now: () => world.clock.now,
    kms: NO_KMS,
    ...platform,
  })
  const send = async (
    body: string | Uint8Array,
    path = `prod/${TOKEN}/image-review`,
    headers: Record<string, string> = { 'content-type': 'application/json' },
  ) => {
    const url = `https://functions.example/v1/${path}`
    const request = new Request(url, { method: 'POST', headers, body: body as BodyInit })
    // Events are logged after the answer.
    const pending: Promise<void>[] = []
    const response = await handleRequest(app, request, {
      waitUntil: (work) => pending.push(work),
    })
    await Promise.all(pending)
    return response
  }
  return {
    lines,
    send,
    ask: async (images, spec = {}, query = '') => {
      const containers = images?.map((image) => ({ image }))
      const body = JSON.stringify(reviewOf({ containers, namespace: 'shop', ...spec }))
      return read(await send(body, `prod/${TOKEN}/image-review${query}`))
    },
  }
}

/** The line about the last request, which the events of its policies follow. */
export const lastRequestIn = (lines: Backend['lines']) =>
  lines.findLast(({ event }) => event !== 'policy')

export const reviewOf = (spec: unknown, members: object = {}) => ({
  kind: 'ImageReview',
  apiVersion: 'imagepolicy.k8s.io/v1alpha1',
  metadata: {},
  spec,
  status: { allowed: false },
  ...members,
})

/** Parses a response as the API server does, which rejects a wrong kind or version. */
export async function read(response: Response): Promise<Answer> {
  const { apiVersion, kind, status } = await response.json()
  expect([apiVersion, kind]).toEqual(['imagepolicy.k8s.io/v1alpha1', 'ImageReview'])
  expect(response.headers.get('content-type')).toBe('application/json')
  return {
    status: response.status,
    allowed: status.allowed,
    reason: status.reason && withoutSummaries(status.reason),
    annotations: status.auditAnnotations ?? {},
  }
}

export const UNSIGNED = 'Policy signed failed: every image must be signed'
export const LENIENT = '  validationConfigurations: {required: false, verifyDigest: false}'

export function policy(changes: Parameters<typeof policyText>[1] = {}): string {
  return policyText(world.keys, changes)
}

export function inNamespace(
  namespace: string,
  changes: Parameters<typeof policyText>[1] = {},
): string {
  return policy(changes)
    .replace('kind: Image', 'kind: NamespacedImage')
    .replace('metadata:', `metadata:\n  namespace: ${namespace}`)
}

/** Registers the setup and cleanup for the tests of the calling file. */
export function useWorld(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    unsigned = await world.push('shop/unsigned', [])
    audited = await world.push('shop/audited', ['release', 'audit'])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}
