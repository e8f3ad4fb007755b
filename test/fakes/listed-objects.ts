import type { JsonObject } from '#shared/json.ts'

/** The `managedFields` of a value: each of its keys, at any depth. */
function fieldsOf(value: unknown): JsonObject {
  if (typeof value !== 'object' || value === null) return {}
  const entries = Object.entries(value).map(([key, each]) => [`f:${key}`, fieldsOf(each)])
  return { '.': {}, ...Object.fromEntries(entries) }
}

function stored(type: JsonObject, metadata: JsonObject, rest: JsonObject): JsonObject {
  const manager = { manager: 'kubectl', operation: 'Update', time: '2026-01-01T00:00:00Z' }
  const managedFields = [{ ...manager, fieldsV1: fieldsOf({ metadata, ...rest }) }]
  const own = { namespace: 'shop', uid: crypto.randomUUID(), creationTimestamp: manager.time }
  return { ...type, metadata: { ...metadata, ...own, managedFields }, ...rest }
}

const labelsOf = (name: string) => ({
  'app.kubernetes.io/name': name,
  'app.kubernetes.io/instance': name,
  'app.kubernetes.io/part-of': 'shop',
})

/** An Ingress of 2 kB for the host `NAME.example.com`, as stored after `kubectl apply`. */
export function ordinaryIngress(name: string): JsonObject {
  const host = `${name}.example.com`
  const backend = { service: { name, port: { number: 80 } } }
  const spec = {
    ingressClassName: 'nginx',
    tls: [{ hosts: [host], secretName: `${name}-tls` }],
    rules: [{ host, http: { paths: [{ path: `/${name}`, pathType: 'Prefix', backend }] } }],
  }
  const applied = JSON.stringify({ metadata: { name, labels: labelsOf(name) }, spec })
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': applied }
  const type = { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress' }
  return stored(type, { name, labels: labelsOf(name), annotations }, { spec })
}

/** A running Pod of 6 kB with two containers. */
export function ordinaryPod(name: string): JsonObject {
  const time = '2026-01-01T00:00:00Z'
  const image = `registry.example.com/shop/web@sha256:${'a'.repeat(64)}`
  const amounts = { cpu: '100m', memory: '128Mi' }
  const containers = ['web', 'proxy'].map((each) => ({
    name: each,
    image,
    ports: [{ name: 'http', containerPort: 8080, protocol: 'TCP' }],
    env: [1, 2, 3, 4, 5].map((at) => ({ name: `SETTING_${at}`, value: `${name}-${at}` })),
    resources: { requests: amounts, limits: amounts },
    volumeMounts: [{ name: 'token', mountPath: '/var/run/secrets/token', readOnly: true }],
    readinessProbe: { httpGet: { path: '/ready', port: 8080 }, periodSeconds: 10 },
    terminationMessagePath: '/dev/termination-log',
    imagePullPolicy: 'IfNotPresent',
  }))
  const spec = {
    containers,
    volumes: [{ name: 'token', projected: { sources: [{ serviceAccountToken: { path: 't' } }] } }],
    tolerations: ['not-ready', 'unreachable'].map((key) => ({ key, effect: 'NoExecute' })),
    nodeName: 'node-1',
    serviceAccountName: 'default',
  }
  const conditions = ['Initialized', 'Ready', 'ContainersReady', 'PodScheduled'].map((type) => ({
    type,
    status: 'True',
    lastTransitionTime: time,
  }))
  const containerStatuses = containers.map((each) => ({
    name: each.name,
    image,
    imageID: image,
    containerID: `containerd://${crypto.randomUUID()}${crypto.randomUUID()}`,
    state: { running: { startedAt: time } },
    ready: true,
  }))
  const status = { phase: 'Running', podIP: '10.0.0.1', conditions, containerStatuses }
  return stored(
    { apiVersion: 'v1', kind: 'Pod' },
    { name, labels: labelsOf(name) },
    { spec, status },
  )
}

/** The spec of a ValidatingPolicy that denies an Ingress for a host that another one has. */
export const UNIQUE_HOSTS = {
  matchConstraints: {
    resourceRules: [
      {
        apiGroups: ['networking.k8s.io'],
        apiVersions: ['v1'],
        operations: ['CREATE', 'UPDATE'],
        resources: ['ingresses'],
      },
    ],
  },
  variables: [
    {
      name: 'others',
      expression: `resource.List('networking.k8s.io/v1', 'ingresses', '').items.orValue([])
        .filter(i, i.kind == object.kind && (i.metadata.name != object.metadata.name || i.metadata.namespace != request.namespace))`,
    },
    { name: 'hosts', expression: 'variables.others.map(i, i.spec.rules.map(r, r.host)).flatten()' },
  ],
  validations: [
    {
      expression: 'object.spec.rules.all(r, !(r.host in variables.hosts))',
      message: 'the host is taken',
    },
  ],
}
