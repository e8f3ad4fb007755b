import { pod, workload } from '../objects.ts'

/** A resource that rules and requests are drawn for. */
export interface Resource {
  name: string
  /** Each `apiVersion` in which it is served. */
  apiVersions: string[]
  isNamespaced: boolean
  subresources: string[]
  /** A valid object, without `metadata`. */
  makeBody(apiVersion: string, namespace: string): object
  /** A change that a write to `status` can make. */
  status?: object
}

const GROUP = 'matching.example.com'
const VERSIONS = ['v1', 'v2', 'v3']

export const WIDGETS = {
  metadata: { name: `widgets.${GROUP}` },
  spec: {
    group: GROUP,
    scope: 'Namespaced',
    names: { kind: 'Widget', plural: 'widgets' },
    versions: VERSIONS.map((name) => ({
      name,
      served: true,
      storage: name === 'v1',
      subresources: { status: {} },
      schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
    })),
  },
}

const IMAGE = 'registry.example.com/web:1'

export const NAMESPACES: Resource = {
  name: 'namespaces',
  apiVersions: ['v1'],
  isNamespaced: false,
  subresources: ['status', 'finalize'],
  makeBody: () => ({}),
}

export const RESOURCES: Resource[] = [
  NAMESPACES,
  {
    name: 'horizontalpodautoscalers',
    apiVersions: ['autoscaling/v1', 'autoscaling/v2'],
    isNamespaced: true,
    subresources: ['status'],
    makeBody: () => ({
      spec: {
        maxReplicas: 3,
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'absent' },
      },
    }),
    status: { desiredReplicas: 2 },
  },
  {
    name: 'events',
    apiVersions: ['v1', 'events.k8s.io/v1'],
    isNamespaced: true,
    subresources: [],
    makeBody: (apiVersion, namespace) =>
      apiVersion === 'v1'
        ? { involvedObject: { namespace } }
        : {
            eventTime: '2026-01-01T00:00:00.000000Z',
            reportingController: 'example.com/test',
            reportingInstance: 'test',
            action: 'Test',
            reason: 'Test',
            type: 'Normal',
            regarding: { namespace },
          },
  },
  {
    name: 'widgets',
    apiVersions: VERSIONS.map((version) => `${GROUP}/${version}`),
    isNamespaced: true,
    subresources: ['status'],
    makeBody: (apiVersion) => ({ apiVersion, kind: 'Widget' }),
    status: { isReady: true },
  },
  {
    name: 'pods',
    apiVersions: ['v1'],
    isNamespaced: true,
    subresources: ['status', 'exec', 'eviction'],
    // The Pod gets no node, so an exec that is admitted has nothing to connect to.
    makeBody: () => pod(IMAGE, {}, { schedulingGates: [{ name: 'example.com/never' }] }),
    status: { message: 'changed' },
  },
  {
    name: 'deployments',
    apiVersions: ['apps/v1'],
    isNamespaced: true,
    subresources: ['scale'],
    makeBody: () => workload('Deployment', IMAGE, {}, { replicas: 0 }),
  },
  {
    name: 'clusterroles',
    apiVersions: ['rbac.authorization.k8s.io/v1'],
    isNamespaced: false,
    subresources: [],
    makeBody: () => ({}),
  },
]

/** The labels of the stored objects and namespaces, by their names. */
export const STORED: Readonly<Record<string, Record<string, string>>> = {
  web: { tier: 'gold' },
  legacy: {},
}

export function locate({ name, isNamespaced }: Resource, apiVersion: string, namespace: string) {
  const within = isNamespaced ? `/namespaces/${namespace}` : ''
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${within}/${name}`
}
