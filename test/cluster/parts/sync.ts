import { readFileSync } from 'node:fs'
import path from 'node:path'
import { stringify } from 'yaml'
import { loadDeployment } from '#cli/common/deployment.ts'
import { newToken } from '#cli/common/logins/token.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeFetch, trustingFetch } from '#functions/adapters/network-node.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { policyKey } from '#shared/policy/types.ts'
import { RESOURCES, SYNC_RULES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { SyncOptions } from '#shared/tools/fleet/sync/types.ts'
import { BREAK_GLASS_POLICY, BREAK_GLASS_RECORDERS } from '#shared/tools/webhook/selectors.ts'
import { hashOf } from '#test/fakes/review.ts'
import { IMAGE_VOLUME_FLAGS, startApiServer } from './control-plane.ts'
import { pod } from './objects.ts'
import { startOutside } from './outside.ts'
import { listClusterWide, UNSIGNED } from './policies.ts'
import { closedPort } from './ports.ts'
import { succeeded, Workspace } from './workspace.ts'

export const ADMISSION = '/apis/admissionregistration.k8s.io/v1'
export const TOKENS = { one: newToken(), two: newToken(), rotated: newToken() }

/** The local files of a step. The functions stay as they were deployed. */
export interface Files {
  policies?: readonly object[]
  /** Members of `webhooks` in both clusters. */
  webhooks?: object
  /** Members of the cluster `one`. */
  one?: object
  config?: object
}

export interface Stored {
  metadata: { name: string; resourceVersion: string; annotations?: Record<string, string> }
  webhooks?: { name: string; failurePolicy: string; namespaceSelector: object }[]
}

/** Sees each request of a sync after the API server has answered it. */
export type Observer = (request: { method: string; path: string }) => Promise<void> | void

export type Fleet = Awaited<ReturnType<typeof startFleet>>

/** Two API servers, `one` and `two`, and the functions for both. */
export async function startFleet(workspace: Workspace) {
  const outside = await startOutside(workspace)
  const { tls, functions, registry, project, images } = outside
  const [one, two] = await Promise.all([startMember('one'), startMember('two')])
  const file = path.join(workspace.folder, 'countersign.yaml')

  async function startMember(name: string) {
    const own = new Workspace()
    workspace.onClose(() => own.close())
    // No controller makes the default service accounts.
    const plane = await startApiServer(own, tls, [
      '--disable-admission-plugins=ServiceAccount',
      ...IMAGE_VOLUME_FLAGS,
    ])
    const rbac = '/apis/rbac.authorization.k8s.io/v1'
    const metadata = { name: 'sync' }
    await plane.api('POST', `${rbac}/clusterroles`, { metadata, rules: SYNC_RULES })
    await plane.api('POST', `${rbac}/clusterrolebindings`, {
      metadata,
      roleRef: { kind: 'ClusterRole', name: 'sync' },
      subjects: [{ kind: 'User', name: 'sync' }],
    })
    const { clusters, users } = JSON.parse(readFileSync(`${own.folder}/.kube/config`, 'utf8'))
    // Kubernetes 1.30 leaves `items` out of an empty list of admission policies.
    const list = async (resource: string): Promise<Stored[]> =>
      JSON.parse(await plane.api('GET', `${ADMISSION}/${resource}`)).items ?? []
    const tryPod = (image: string) =>
      plane.send('POST', '/api/v1/namespaces/default/pods?dryRun=All', pod(image))
    return {
      ...plane,
      name,
      cluster: clusters[0].cluster,
      token: users[0].user.token,
      objects: async () => (await Promise.all(Object.values(RESOURCES).map(list))).flat(),
      /** Deletes everything but the break-glass policies, which no sync writes. */
      async clear() {
        const kept = [BREAK_GLASS_POLICY, ...Object.values(BREAK_GLASS_RECORDERS)]
        const others = `fieldSelector=${kept.map((each) => `metadata.name!=${each}`).join()}`
        for (const resource of Object.values(RESOURCES))
          await plane.send('DELETE', `${ADMISSION}/${resource}?${others}`)
      },
      async verdicts() {
        const [signed, unsigned] = [
          await tryPod(images.signed.tag),
          await tryPod(images.unsigned.tag),
        ]
        return {
          signed: signed.code === 201 ? 'admitted' : signed.text,
          unsigned:
            unsigned.code === 201
              ? 'admitted'
              : unsigned.text.includes(UNSIGNED)
                ? 'denied'
                : unsigned.text,
        }
      },
    }
  }

  function write({ policies = [outside.policy('signed')], webhooks, one, config }: Files = {}) {
    const common = {
      timeouts: { mutateSeconds: 30, validateSeconds: 30 },
      webhooks: { caFile: 'ca.pem', ...webhooks },
    }
    // The test Pod is denied in `two`, whose policy is about all images, and admitted in `one`.
    const strict = outside.policy('strict', { matchImageReferences: [{ glob: '*' }] })
    const keys = (policies as { kind: string; metadata: { name: string } }[])
      .filter(({ kind }) => kind !== 'PolicyException')
      .map(({ metadata }) => policyKey(metadata))
    const names = [...new Set(keys)]
    workspace.write('policies/strict.json', strict)
    workspace.write('policies/all.yaml', policies.map((each) => stringify(each)).join('---\n'))
    workspace.write('countersign.yaml', {
      policies: 'policies',
      exceptions: listClusterWide(policies),
      endpoint: functions.url,
      outcomes: { key: { secrets: [{ id: '1', env: 'SEAL_SECRET' }] } },
      registries: { allow: [registry.host], plainHttp: [registry.host] },
      clusters: [
        { name: 'one', tokens: [hashOf(TOKENS.one)], policies: names, ...common, ...one },
        {
          name: 'two',
          context: 'second',
          tokens: [hashOf(TOKENS.two)],
          policies: ['strict'],
          ...common,
        },
      ],
      ...config,
    })
  }

  // Every sync acts as a user with exactly the rules that the product asks for.
  const members = [one, two]
  workspace.write('.kube/config', {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [
      ...members.map(({ name, cluster }) => ({ name, cluster })),
      {
        name: 'down',
        cluster: { ...one.cluster, server: `https://127.0.0.1:${await closedPort()}` },
      },
    ],
    users: [
      ...members.map(({ name, token }) => ({ name, user: { token, as: 'sync' } })),
      { name: 'guest', user: { token: one.token, as: 'guest' } },
    ],
    contexts: [
      { name: 'one', context: { cluster: 'one', user: 'one' } },
      { name: 'second', context: { cluster: 'two', user: 'two' } },
      { name: 'down', context: { cluster: 'down', user: 'one' } },
      { name: 'guest', context: { cluster: 'one', user: 'guest' } },
    ],
  })
  workspace.write('ca.pem', tls.ca)
  workspace.write('tokens/one.token', `${TOKENS.one}\n`)
  workspace.write('tokens/two.token', TOKENS.two)
  await deploy()

  async function deploy() {
    write({ one: { tokens: [TOKENS.one, TOKENS.rotated].map(hashOf) } })
    await project.deploy()
  }

  /** Syncs the cluster `one` in this process, where a test can step in between two requests. */
  async function sync(options: Partial<SyncOptions> = {}, observe?: Observer, step = syncCluster) {
    const { deployment } = await loadDeployment(file, () => undefined)
    const { signal = new AbortController().signal } = options
    const fetch = await trustingFetch(tls.ca)
    const login = { authorization: `Bearer ${one.token}`, 'impersonate-user': 'sync' }
    const client = new KubeClient(async (path, init) => {
      const headers = { ...init.headers, ...login }
      const response = await fetch(one.cluster.server + path, { ...init, headers })
      await observe?.({ method: init.method ?? 'GET', path })
      return response
    }, signal)
    return step(deployment, deployment.config.clusters[0]!, client, {
      token: TOKENS.one,
      caBundle: btoa(tls.ca),
      fetch: nodeFetch,
      trustingFetch,
      hash: nodeHash,
      settleMs: 150,
      ...options,
      signal,
    })
  }

  /** Applies what `countersign webhooks` prints, with kubectl. */
  async function applyByHand(flags = ''): Promise<void> {
    const line = `webhooks --cluster one --token-file tokens/one.token ${flags}`
    succeeded(await one.kubectl('apply -f -', (await project.countersign(line)).stdout))
  }

  return { ...outside, one, two, write, deploy, sync, applyByHand }
}
