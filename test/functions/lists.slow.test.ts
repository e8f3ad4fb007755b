import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { MAX_WORKER_CLUSTER_MEMORY_BYTES } from '#shared/limits/cluster.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { MIB } from '#shared/limits/units.ts'
import type { FetchPort } from '#shared/ports.ts'
import { type LocalClusterApi, startClusterApi } from '#test/fakes/cluster-api.ts'
import { ordinaryIngress, ordinaryPod, UNIQUE_HOSTS } from '#test/fakes/listed-objects.ts'
import { hashOf, review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { load, validatingDocument } from '#test/shared/policy/documents.ts'

useHeldTimers()

const TOKEN = 'tokentokentokentokentokentoken22'
const INGRESSES = '/apis/networking.k8s.io/v1/ingresses'

const many = <T>(count: number, make: (name: string) => T) =>
  Array.from({ length: count }, (_, at) => make(`app-${at}`))

/** Small ConfigMaps, and after them so many large ones that a page of the same length is too large. */
const configMaps = many(400, (name) => name).map((name, at) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, namespace: 'shop', labels: { half: `${at % 2}` } },
  data: { text: 'x'.repeat(at < 200 ? 10 : 50_000) },
}))

let api: LocalClusterApi
let toCluster: FetchPort
beforeAll(async () => {
  const objects = [many(10_000, ordinaryIngress), many(10_000, ordinaryPod), configMaps]
  api = await startClusterApi(objects.flat())
  toCluster = await trustingFetch(api.ca)
})
afterAll(() => api.close())
beforeEach(() => {
  api.requests.length = 0
})

/** Returns a function that validates a new Ingress for a host, and gives the denial or `admitted`. */
async function serve(spec: object, platform: Partial<Platform> = {}) {
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [
      { name: 'prod', tokens: [hashOf(TOKEN)], api: { server: api.url, tokenEnv: 'API' } },
    ],
  })
  const { policies } = await load([validatingDocument({ ...UNIQUE_HOSTS, ...spec })])
  const app = createApp(
    await createDeployment(config, policies),
    {
      env: { SEAL: btoa('s'.repeat(32)), API: api.token },
      log: () => undefined,
      hash: nodeHash,
      maxBodyBytes: MAX_BODY_BYTES,
      fetch: toCluster,
      ...platform,
    },
    ALL_PHASES,
  )
  return async (host = 'new') => {
    const object = { ...ordinaryIngress(host), metadata: { name: 'new', namespace: 'shop' } }
    const version = { group: 'networking.k8s.io', version: 'v1' }
    const [kind, resource] = [
      { ...version, kind: 'Ingress' },
      { ...version, resource: 'ingresses' },
    ]
    const body = JSON.stringify(
      review({ object, kind, resource, requestKind: kind, requestResource: resource }),
    )
    const url = `https://functions/v1/prod/${TOKEN}/vpol/validate?timeout=30s`
    const headers = new Map([['content-type', 'application/json']])
    const { response } = JSON.parse(
      (await app.fetch({ method: 'POST', url, headers }, { body })).body,
    )
    return response.allowed ? 'admitted' : String(response.status.message)
  }
}

const saying = (messageExpression: string) => ({
  validations: [{ expression: 'false', messageExpression }],
})
const requiring = (expression: string) => ({ validations: [{ expression }] })

describe('a policy for unique hosts among 10,000 Ingresses', () => {
  testVariants([
    ['admits a new host', 'new', 'admitted'],
    ['denies a host on the last page', 'app-9999', 'Policy rule failed: the host is taken'],
  ])('%s', async (_, host, said) => {
    expect(await (await serve({}))(host)).toBe(said)
  })

  testVariants<[string, Response, string]>([
    ['the list has expired', new Response('{}', { status: 410 }), 'unexpected response (410)'],
    ['a page is no list', Response.json({ kind: 'Status' }), 'it is not a list'],
  ])('denies if %s after the first page', async (_, response, reason) => {
    const fetch: FetchPort = async (url, init) =>
      url.includes('continue=') ? response : toCluster(url, init)
    expect(await (await serve({}, { fetch }))()).toContain(reason)
  })

  test('denies if the pages never end', async () => {
    const fetch = async () => Response.json({ items: [], metadata: { continue: 'more' } })
    expect(await (await serve({}, { fetch }))()).toContain(
      `GET ${INGRESSES}: the list exceeds the limit of 500 pages`,
    )
  })

  test(
    'admits reviews that come together and do not fit the memory, one after the other',
    FULL_ONLY,
    async () => {
      const validate = await serve({}, { maxReviewMemoryBytes: 8 * MIB })
      expect(await Promise.all([validate(), validate()])).toEqual(['admitted', 'admitted'])
      const later = api.requests.filter((each) => each.includes('continue='))
      const half = later.length / 2
      expect(later.slice(0, half)).toEqual(later.slice(half))
    },
  )
})

describe('a list', () => {
  test(
    'holds 10,000 Pods, which have a kind and an apiVersion and no managedFields',
    FULL_ONLY,
    async () => {
      const pods = "resource.List('v1', 'pods', '').items"
      const count = `${pods}.filter(p, p.apiVersion + p.kind == 'v1Pod' && !has(p.metadata.managedFields)).size()`
      expect(await (await serve(saying(`string(${count})`)))()).toBe('Policy rule failed: 10000')
    },
  )

  testVariants([
    [
      'an expression that costs over 100 for each of 10,000 items is an error',
      'A && B && C && D',
      'cost limit exceeded',
    ],
    [
      'its parts fit as variables',
      'variables.a && variables.b && variables.c && variables.d',
      'admitted',
    ],
  ])('%s', async (_, expression, said) => {
    const part = `resource.List('networking.k8s.io/v1', 'ingresses', '').items.all(i,
      i.spec.rules.all(r, r.http.paths.all(p, r.host + p.path != object.spec.rules[0].host + '/')))`
    const variables = ['a', 'b', 'c', 'd'].map((name) => ({ name, expression: part }))
    const validate = await serve({ variables, ...requiring(expression.replace(/[A-D]/g, part)) })
    expect(await validate()).toContain(said)
  })

  test('names the limit that as many Pods exceed on a Worker', FULL_ONLY, async () => {
    const spec = requiring("resource.List('v1', 'pods', '').items.size() > 0")
    const validate = await serve(spec, { maxClusterMemoryBytes: MAX_WORKER_CLUSTER_MEMORY_BYTES })
    expect(await validate()).toContain(
      'GET /api/v1/pods: the objects that policies read for this request exceed the limit of 48 MiB of memory; list one namespace, or select by labels',
    )
  })

  testVariants([
    ['of objects that grow is read in shorter pages', '', 400],
    ['selects by labels on every page', ", {'half': '1'}", 200],
  ])('%s', async (_, labels, count) => {
    const names = `resource.List('v1', 'configmaps', 'shop'${labels}).items.map(c, c.metadata.name)`
    const validate = await serve(saying(`string(${names}.size()) + ' ' + ${names}[${count - 1}]`))
    expect(await validate()).toBe(`Policy rule failed: ${count} app-399`)
  })
})
