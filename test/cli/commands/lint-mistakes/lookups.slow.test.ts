import { expect, onTestFinished, test } from 'vitest'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import { createClusterClient } from '#shared/cluster/client.ts'
import { CallBudget } from '#shared/cluster/session.ts'
import { startClusterApi } from '#test/fakes/cluster-api.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { listWarnings } from './lint.ts'

const lint = (call: string, key?: string) =>
  listWarnings(
    validatingDocument(
      {
        variables: [{ name: 'kind', expression: "'Secret'" }],
        validations: [{ expression: `dyn(resource.${call}) != null` }],
      },
      key,
    ),
  )

// biome-ignore format: one row per line
test.each([
  ["Get('v1', 'ConfigMap', 'shop', 'a')", 'ConfigMap', 'configmaps'],
  ["get('v1', 'configmap', 'shop', 'a')", 'configmap', 'configmaps'],
  ["List('networking.k8s.io/v1', 'NetworkPolicy', 'shop')", 'NetworkPolicy', 'networkpolicies'],
  ["List('apps/v1', 'Deployments', 'shop', {'a': 'b'})", 'Deployments', 'deployments'],
  ["ToGVR('v1', 'configmaps')", 'configmaps', 'ConfigMap'],
])('resource.%s gets a warning, and the name that it advises gets none', async (call, wrong, right) => {
  expect(await lint(call)).toEqual([expect.stringContaining(`"${wrong}" fails: write "${right}"`)])
  expect(await lint(call.replace(wrong, right))).toEqual([])
})

// biome-ignore format: one row per line
test.each<[string, string, string | undefined, string?]>([
  ['a kind in a variable', "Get('v1', variables.kind, 'shop', 'a')", '"secrets"'],
  ['a kind in a namespaced policy', "Get('v1', 'ConfigMap', 'a')", '"configmaps"', 'shop/rule'],
  ['a custom kind', "List('shop.example/v1', 'Order', 'shop')", 'kubectl api-resources'],
  ['a custom resource that is named like a built-in kind', "List('shop.example/v1', 'service', 'shop')", undefined],
  ['a resource that is named like its kind', "List('v1', 'endpoints', 'shop')", undefined],
  ['an object whose name has capitals', "Get(resource.ToGVR('v1', 'Secret'), 'shop', 'Key')", undefined],
  ['a resource that the request decides', "List('v1', request.resource.resource, 'shop')", undefined],
])('a lookup of %s', async (_, call, said, key) => {
  expect(await lint(call, key)).toEqual(said ? [expect.stringContaining(said)] : [])
})

test.each(['ConfigMap', 'configmap'])(
  'a lookup of %s fails, and one by the advised name finds the object',
  async (kind) => {
    const object = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'a', namespace: 'shop' },
    }
    const api = await startClusterApi([object])
    onTestFinished(() => api.close())
    const client = createClusterClient({
      server: api.url,
      token: () => api.token,
      fetch: await trustingFetch(api.ca),
      now: Date.now,
    })
    const limits = { calls: 10, bytes: 1e6, code: 'CLUSTER_REFUSED', what: 'requests' } as const
    const { context } = new CallBudget({ signal: new AbortController().signal }, limits)
    const session = client.session(context)
    const get = (resource: string) =>
      session.get({ apiVersion: 'v1', resource, namespace: 'shop' }, 'a')
    const [warning] = await lint(`Get('v1', '${kind}', 'shop', 'a')`)
    await expect(get(kind)).rejects.toMatchObject({ code: 'CLUSTER_REFUSED' })
    expect(await get(/write "(\w+)"$/.exec(warning!)![1]!)).toMatchObject(object)
  },
)
