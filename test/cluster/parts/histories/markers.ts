// The API server applies webhooks, policies and roles from caches, and each cache learns of the
// writes of its kind in their order. So once a marker has an effect, all earlier writes have one.
import { vi } from 'vitest'
import type { ControlPlane } from '../control-plane.ts'
import type { Endpoint } from './endpoint.ts'

export const ADMISSION = '/apis/admissionregistration.k8s.io/v1'
export const RBAC = '/apis/rbac.authorization.k8s.io/v1'

const WAIT = { timeout: 60_000, interval: 10 }

const ON_CONFIG_MAPS = [
  { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] },
]

interface Marker {
  /** By collection, without their metadata. */
  objects: Record<string, object>
  hasEffect(): Promise<boolean>
}

/** Finds out when the API server applies what has been written. */
export class Markers {
  readonly #plane: ControlPlane
  readonly #endpoint: Endpoint
  /** The collections that were written to since their last marker. */
  readonly #written = new Set<string>()
  #count = 0
  #last = Promise.resolve()

  constructor(plane: ControlPlane, endpoint: Endpoint) {
    this.#plane = plane
    this.#endpoint = endpoint
  }

  noteWrite(path: string): void {
    if (isCached(path)) this.#written.add(path.split(/[/?]/, 5).join('/'))
  }

  /** Those who ask at the same time all wait for the markers that are under way. */
  settle(): Promise<void> {
    this.#last = this.#last.then(() => this.#waitForAll())
    return this.#last
  }

  async #waitForAll(): Promise<void> {
    const written = [...this.#written]
    this.#written.clear()
    const waiting = [
      (name: string) => this.#markWebhooks(name, 'mutating'),
      (name: string) => this.#markWebhooks(name, 'validating'),
      (name: string) => this.#markPolicies(name),
      (name: string) => this.#markRoles(name),
    ].map(async (mark) => {
      const name = `marker-${++this.#count}`
      const { objects, hasEffect } = mark(name)
      if (!written.some((collection) => collection in objects)) return
      for (const [collection, object] of Object.entries(objects))
        await this.#plane.api('POST', collection, { metadata: { name }, ...object })
      await vi.waitUntil(hasEffect, WAIT)
      for (const collection of Object.keys(objects))
        await this.#plane.send('DELETE', `${collection}/${name}`)
    })
    await Promise.all(waiting)
  }

  #markWebhooks(name: string, phase: 'mutating' | 'validating'): Marker {
    const webhook = {
      name: 'marker.example.com',
      clientConfig: this.#endpoint.getClientConfig('marker'),
      rules: ON_CONFIG_MAPS,
      objectSelector: { matchLabels: { name } },
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
    }
    return {
      objects: { [`${ADMISSION}/${phase}webhookconfigurations`]: { webhooks: [webhook] } },
      hasEffect: async () => (await this.#tryConfigMap(name)).warnings.includes('marked'),
    }
  }

  #markPolicies(name: string): Marker {
    const expression = "[JSONPatch{op: 'add', path: '/data', value: {'marked': ''}}]"
    const spec = {
      matchConstraints: {
        resourceRules: ON_CONFIG_MAPS,
        objectSelector: { matchLabels: { name } },
      },
      reinvocationPolicy: 'Never',
      mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }],
    }
    return {
      objects: {
        [`${ADMISSION}/mutatingadmissionpolicies`]: { spec },
        [`${ADMISSION}/mutatingadmissionpolicybindings`]: { spec: { policyName: name } },
      },
      hasEffect: async () => 'data' in JSON.parse((await this.#tryConfigMap(name)).text),
    }
  }

  #markRoles(name: string): Marker {
    const reviews = '/apis/authorization.k8s.io/v1/subjectaccessreviews'
    const spec = { user: name, nonResourceAttributes: { verb: 'get', path: '/marker' } }
    return {
      objects: {
        [`${RBAC}/clusterroles`]: { rules: [{ verbs: ['get'], nonResourceURLs: ['/marker'] }] },
        [`${RBAC}/clusterrolebindings`]: {
          roleRef: { kind: 'ClusterRole', name },
          subjects: [{ kind: 'User', name }],
        },
      },
      hasEffect: async () =>
        JSON.parse(await this.#plane.api('POST', reviews, { spec })).status.allowed,
    }
  }

  #tryConfigMap(name: string) {
    const path = '/api/v1/namespaces/default/configmaps?dryRun=All'
    return this.#plane.send('POST', path, { metadata: { name, labels: { name } } })
  }
}

/** True for the objects that the API server applies from a cache. */
export function isCached(path: string): boolean {
  return path.startsWith(`${ADMISSION}/`) || path.startsWith(`${RBAC}/`)
}
