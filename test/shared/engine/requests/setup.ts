import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import type { AdmissionRequest, JsonPatchOperation } from '#shared/admission/types.ts'
import { sha256, toHex, utf8 } from '#shared/bytes.ts'
import type { JsonObject } from '#shared/json.ts'
import { policyKey } from '#shared/policy/types.ts'
import { appWithEngine } from '#test/fakes/app.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'

/** Every kind of request through the app, both phases. */

export let world: World
export let signed: PushedImage
export let unsigned: PushedImage
const TOKEN = 'a'.repeat(32)

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useSignedImages(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    unsigned = await world.push('shop/unsigned', [])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

type Options = Parameters<World['engine']>[1]

/** Both phases of a deployment as an API server calls them. */
export async function setUp(texts: readonly string[], options: Options = {}, granted?: string[]) {
  const policies = await world.load(texts)
  const tokens = [toHex(await sha256(utf8(TOKEN)))]
  const cluster = {
    name: 'prod',
    tokens,
    timeouts: {},
    pin: 'workloads',
    ...(granted && { policies: granted }),
  }
  const app = appWithEngine({
    // The app reads nothing else of a config.
    deployment: {
      config: { clusters: [cluster] },
      policies,
      hash: 'test',
    } as unknown as Parameters<typeof appWithEngine>[0]['deployment'],
    engine: await world.engine(texts, options),
    hash: nodeHash,
    maxBodyBytes: 1_000_000,
    now: () => world.clock.now,
    log: () => undefined,
  })
  const hashes = await getUrlHashes({
    policies: policies.filter((each) => granted?.includes(policyKey(each)) ?? true),
  })
  return async (route: string, request: AdmissionRequest) => {
    const body = JSON.stringify({
      apiVersion: 'admission.k8s.io/v1',
      kind: 'AdmissionReview',
      request,
    })
    const headers = { 'content-type': 'application/json' }
    const url = `https://functions.example/v1/prod/${TOKEN}/${route}/${hashes}`
    const response = await handleRequest(
      app,
      new Request(url, { method: 'POST', headers, body }),
      {},
    )
    expect(response.status).toBe(200)
    return (await response.json()).response
  }
}

/** A policy about these resources and operations, as YAML lines of its spec. */
export function about(
  resources: string,
  { groups = '', operations = 'CREATE, UPDATE', spec = '', validations = '', name = 'signed' } = {},
): string {
  return policyText(world.keys, { name, spec, validations }).replace(
    /- \{apiGroups.*\}/,
    `- {apiGroups: ["${groups}"], apiVersions: ["*"], operations: [${operations}], resources: [${resources}]}`,
  )
}

export const LENIENT = '  validationConfigurations: {required: false, verifyDigest: false}'

export function deployment(image: string, kind = 'Deployment', apiVersion = 'apps/v1'): JsonObject {
  const template = { spec: { containers: [{ name: 'c0', image }] } }
  return { apiVersion, kind, metadata: { name: 'web', namespace: 'shop' }, spec: { template } }
}

export function decodePatch(base64: string): JsonPatchOperation[] {
  return JSON.parse(Buffer.from(base64, 'base64').toString())
}
