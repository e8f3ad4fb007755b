import { createServer } from 'node:https'
import { vi } from 'vitest'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import type { Api } from './api.ts'
import type { KubeObject } from './objects.ts'
import type { Workspace } from './workspace.ts'

/** The JSON patch that a webhook has for an object, or else its denial. */
export type Mutation = (object: KubeObject) => object[] | 'denied'

export type Neighbours = Awaited<ReturnType<typeof startNeighbours>>

/** Webhooks of other people in the same cluster. Their names sort after Countersign's, so they are called later, unless one is given another name. */
export async function startNeighbours(workspace: Workspace, tls: DevCertificates, api: Api) {
  const mutations: Mutation[] = []
  const server = createServer({ key: tls.key, cert: tls.cert }, async (incoming, outgoing) => {
    // A call may be cut off when the file ends.
    const body = await readRequestBody(incoming).catch(() => undefined)
    if (body === undefined) return
    const { request, ...review } = JSON.parse(body.toString('utf8'))
    const patch = mutations[Number.parseInt(incoming.url!.slice(1), 10)]!(request.object)
    const allowed = patch !== 'denied'
    const change = allowed &&
      patch.length > 0 && {
        patchType: 'JSONPatch',
        patch: btoa(JSON.stringify(patch)),
      }
    outgoing.setHeader('content-type', 'application/json')
    outgoing.end(JSON.stringify({ ...review, response: { uid: request.uid, allowed, ...change } }))
  })
  workspace.onClose(() => closeServer(server))
  const port = await listenLocally(server)

  async function register(
    phase: string,
    resource: string,
    settings: object,
    mutation: Mutation,
    name = `neighbour-${mutations.length}.example.com`,
  ) {
    const index = mutations.push(mutation) - 1
    const webhook = {
      name,
      clientConfig: { url: `https://127.0.0.1:${port}/${index}`, caBundle: btoa(tls.ca) },
      rules: [
        { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: [resource] },
      ],
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
      ...settings,
    }
    await api('POST', `/apis/admissionregistration.k8s.io/v1/${phase}webhookconfigurations`, {
      metadata: { name },
      webhooks: [webhook],
    })
  }

  /**
   * Waits until all webhook configurations that were written so far are in force. An API server learns of them a moment later and in the order
   * of their writing: once it calls a webhook that was made after them, it knows them.
   */
  async function inForce(): Promise<void> {
    const labels = { marker: String(mutations.length) }
    const waiting = new Set(['mutating', 'validating'])
    for (const phase of waiting) {
      await register(phase, 'configmaps', { objectSelector: { matchLabels: labels } }, () => {
        waiting.delete(phase)
        return []
      })
    }
    await vi.waitUntil(async () => {
      await api('POST', '/api/v1/namespaces/default/configmaps?dryRun=All', {
        metadata: { name: 'marker', labels },
      })
      return waiting.size === 0
    }, 60_000)
  }

  return {
    inForce,

    /** Adds a mutating webhook that denies some new Pods, as Kyverno does when it verifies images. */
    async denyPods(namespaceSelector: object, denies: (pod: KubeObject) => boolean): Promise<void> {
      await register('mutating', 'pods', { namespaceSelector }, (pod) =>
        denies(pod) ? 'denied' : [],
      )
      await inForce()
    },

    /** Adds a validating webhook that denies some new Pods of one namespace. */
    async validatePods(namespace: string, denies: (pod: KubeObject) => boolean): Promise<void> {
      const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': namespace } }
      await register('validating', 'pods', { namespaceSelector }, (pod) =>
        denies(pod) ? 'denied' : [],
      )
      await inForce()
    },

    /** Adds a webhook that changes the new Pods of one namespace. */
    async mutatePods(namespace: string, mutation: Mutation, name?: string): Promise<void> {
      const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': namespace } }
      await register(
        'mutating',
        'pods',
        { namespaceSelector, reinvocationPolicy: 'IfNeeded' },
        mutation,
        name,
      )
      await inForce()
    },
  }
}
