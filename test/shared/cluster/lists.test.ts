import { describe, expect, test } from 'vitest'
import { createClusterClient } from '#shared/cluster/client.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { CallBudget } from '#shared/cluster/session.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'

useHeldTimers()

const POLICIES = {
  apiVersion: 'admissionregistration.k8s.io/v1',
  resource: 'validatingadmissionpolicies',
  namespace: '',
}
const kind = 'ValidatingAdmissionPolicyList'
const { signal } = new AbortController()

function openSession(body: object) {
  const client = createClusterClient({
    server: 'https://cluster.test',
    token: () => 'token',
    fetch: async () => Response.json(body),
    now: () => 0,
    random: () => 0,
  })
  const limits = { calls: 1, bytes: 1000, code: 'CLUSTER_REFUSED', what: 'requests' } as const
  return client.session(new CallBudget({ signal }, limits).context)
}

const READERS = {
  'a command': (body: object) =>
    new KubeClient(async () => Response.json(body), signal).list(POLICIES, (item) => item),
  'a policy': async (body: object) => (await openSession(body).list(POLICIES, {})).items,
}

describe.each(Object.entries(READERS))('the list that %s reads', (_, read) => {
  test.each([
    ['has no items', { kind, items: [] }],
    ['has null for them', { kind, items: null }],
    ['lacks the field, as in Kubernetes 1.30', { kind, metadata: { resourceVersion: '7' } }],
  ])('is empty if it %s', async (_, body) => {
    expect(await read(body)).toEqual([])
  })

  test.each([
    ['an empty object', {}],
    ['another kind', { kind: 'Status' }],
    ['a list whose items are an object', { kind, items: {} }],
  ])('is not taken for empty if the response is %s', async (_, body) => {
    await expect(read(body)).rejects.toMatchObject({ code: 'CLUSTER_RESPONSE_INVALID' })
  })
})
