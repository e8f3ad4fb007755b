import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { admitted } from '#shared/admission/response.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Engine, EngineCall } from '#shared/engine/types.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { type AppOptions, appWithEngine, DENYING_POLICY } from '#test/fakes/app.ts'
import type { Told } from '#test/fakes/ask.ts'
import { hashOf, review } from '#test/fakes/review.ts'

export const TOKEN = 'tokentokentokentokentokentoken22'
export const OTHER_TOKEN = 'other2other2other2other2other222'
export const BEARER = 'bearer-of-the-cluster'
const NOW = Date.parse('2027-01-01T00:00:00Z')

const CLUSTERS: Omit<ClusterConfig, 'timeouts'>[] = [
  { name: 'prod', tokens: [hashOf(OTHER_TOKEN), hashOf(TOKEN)] },
  { name: 'bearer', tokens: [hashOf(TOKEN)], bearer: [hashOf(BEARER)] },
  { name: 'ranges', tokens: [hashOf(TOKEN)], cidrs: ['203.0.113.0/24', '2001:db8::/32'] },
  { name: 'expired', tokens: [hashOf(TOKEN)], notAfter: '2027-01-01T00:00:00Z' },
  { name: 'expiring', tokens: [hashOf(TOKEN)], notAfter: '2027-01-01T00:00:01Z' },
  { name: 'few', tokens: [hashOf(TOKEN)], policies: ['signed'] },
]

const config = parseConfig({
  policies: 'policies',
  endpoint: 'https://admission.example.com',
  outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
  clusters: CLUSTERS,
})
export const policies = [
  { kind: 'ImageValidatingPolicy', name: 'signed', hash: 'a' },
  { kind: 'ImageValidatingPolicy', name: 'other', hash: 'b' },
  { kind: 'NamespacedImageValidatingPolicy', name: 'own', namespace: 'shop', hash: 'c' },
].map((each) => ({ ...DENYING_POLICY, ...each })) as CompiledPolicy[]

/** The audit annotation on every response to a cluster with all three policies. */
export const SET = { 'image-policy-set': '9ae51642d124' }

/** A stub engine with scripted answers that records its calls. */
export function fakeEngine(answer: Partial<Engine> = {}) {
  const calls: EngineCall[] = []
  const engine: Engine = {
    mutate: async (request, call) => {
      calls.push(call)
      return answer.mutate?.(request, call) ?? admitted()
    },
    validate: async (request, call) => {
      calls.push(call)
      return answer.validate?.(request, call) ?? admitted()
    },
  }
  return { engine, calls }
}

export function setUp(options: Partial<AppOptions> = {}) {
  const { engine, calls } = fakeEngine()
  const lines: Record<string, unknown>[] = []
  const app = appWithEngine({
    deployment: { config, policies, hash: 'f'.repeat(64) },
    engine,
    hash: nodeHash,
    maxBodyBytes: 100_000,
    now: () => NOW,
    log: (record) => lines.push(record),
    ...options,
  })
  async function post(
    path: string,
    {
      body = JSON.stringify(review()) as BodyInit,
      headers = {} as Record<string, string>,
      transport = {} as Told,
    } = {},
  ) {
    const init: RequestInit & { duplex: 'half' } = {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body,
      duplex: 'half',
    }
    const response = await handleRequest(
      app,
      new Request(`https://functions.example${path}`, init),
      transport,
    )
    const text = await response.text()
    const headerList = [...response.headers]
    return {
      status: response.status,
      headers: headerList,
      text,
      review: () => JSON.parse(text).response,
    }
  }
  return { app, post, lines, calls }
}

/** Like `setUp`, for other policies. Each has these members in place of a denying policy's. */
export function setUpWith(members: readonly object[], options: Partial<AppOptions> = {}) {
  const policies = members.map((each) => ({ ...DENYING_POLICY, matchConditions: [], ...each }))
  return setUp({ deployment: { config, policies, hash: 'f'.repeat(64) }, ...options })
}

export const at = (cluster: string, rest = 'ivpol/validate', token = TOKEN) =>
  `/v1/${cluster}/${token}/${rest}`
