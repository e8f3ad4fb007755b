import type { JsonObject } from '#shared/json.ts'
import {
  claim,
  container,
  deployment,
  type Examples,
  manifest,
  merge,
  pod,
  strategic,
} from '../../examples.ts'

const range = (type: string, item: JsonObject) => [
  manifest('v1 LimitRange', 'bounds', { spec: { limits: [{ type, ...item }] } }),
]
const needs = (requests: JsonObject, limits: JsonObject = {}) => ({
  resources: { requests, limits },
})
const service = (spec: JsonObject) =>
  manifest('v1 Service', 'web', {
    spec: {
      ports: [
        { name: 'a', port: 1 },
        { name: 'b', port: 2 },
      ],
      ...spec,
    },
  })

/** A quota that is used up, unless `used` says otherwise. */
const quota = (hard: JsonObject, spec: JsonObject = {}, used = hard) => [
  manifest('v1 ResourceQuota', 'q', { spec: { hard, ...spec }, status: { hard, used } }),
]
const scope = (scopeName: string, operator = 'Exists', ...values: string[]) => ({
  scopeSelector: { matchExpressions: [{ scopeName, operator, values }] },
})

const RESIZE = {
  stored: pod({}, needs({ cpu: 1 }, { cpu: 1 })),
  subresource: 'resize',
  patch: strategic({ spec: { containers: [container('app', needs({ cpu: 3 }, { cpu: 3 }))] } }),
}
const NO_MORE_PODS = 'exceeded quota: q, requested: pods=1, used: pods=1, limited: pods=1'
const CRITICAL = { priorityClassName: 'system-node-critical' }
const DEADLINE = { activeDeadlineSeconds: 5 }
const NEIGHBOURLY = {
  affinity: {
    podAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { topologyKey: 'zone', labelSelector: {}, namespaceSelector: {} },
      ],
    },
  },
}

/** A scope, the spec of a Pod within it, and that of one outside. */
const SCOPES: [Parameters<typeof scope>, JsonObject, JsonObject][] = [
  [['Terminating'], DEADLINE, {}],
  [['NotTerminating'], {}, DEADLINE],
  [['BestEffort'], {}, needs({ cpu: 1 })],
  [['NotBestEffort'], { initContainers: [container('init', needs({ memory: 1 }))] }, {}],
  [['PriorityClass'], CRITICAL, {}],
  [['PriorityClass', 'DoesNotExist'], {}, CRITICAL],
  [['PriorityClass', 'In', 'system-node-critical'], CRITICAL, {}],
  [['PriorityClass', 'NotIn', 'system-node-critical'], {}, CRITICAL],
  [['CrossNamespacePodAffinity'], NEIGHBOURLY, {}],
]

export const RESOURCE_EXAMPLES: Examples = {
  LimitRanger: [
    {
      name: 'defaults fill the gaps and are noted',
      given: range('Container', { default: { cpu: 1, memory: '1Gi' } }),
      object: pod(
        { initContainers: [container('init', needs({}, { cpu: 2 }))] },
        needs({ cpu: 0.5 }),
      ),
      fields: {
        'spec.containers.resources.requests': [{ cpu: '500m', memory: '1Gi' }],
        'metadata.annotations': {
          'kubernetes.io/limit-ranger':
            'LimitRanger plugin set: memory request for container app; cpu, memory limit for container app; memory request for init container init; memory limit for init container init',
        },
      },
    },
    {
      name: 'templates get no defaults',
      given: range('Container', { default: { cpu: 1 } }),
      object: deployment(),
      fields: { 'spec.template.spec.containers.resources': [{}] },
    },
    {
      name: 'every broken bound is named',
      given: range('Container', {
        min: { cpu: 0.5 },
        max: { cpu: 1 },
        maxLimitRequestRatio: { cpu: 2 },
      }),
      object: pod({}, needs({ cpu: 0.3 }, { cpu: 2 })),
      refusal:
        '[minimum cpu usage per Container is 500m, but request is 300m, maximum cpu usage per Container is 1, but limit is 2, cpu max limit to request ratio per Container is 2, but provided ratio is 6.666667]',
    },
    {
      name: 'the bounds themselves are allowed',
      given: range('Container', {
        min: { cpu: 0.5 },
        max: { cpu: 1 },
        maxLimitRequestRatio: { cpu: 2 },
      }),
      object: pod({}, needs({ cpu: 0.5 }, { cpu: 1 })),
    },
    {
      name: 'a bound needs a value',
      given: range('Pod', { min: { cpu: 1 }, max: { cpu: 2 }, maxLimitRequestRatio: { cpu: 2 } }),
      object: pod(),
      refusal:
        '[minimum cpu usage per Pod is 1.  No request is specified, maximum cpu usage per Pod is 2.  No limit is specified, cpu max limit to request ratio per Pod is 2, but no request is specified or request is 0]',
    },
    {
      name: 'an init container counts with the sidecars before it',
      given: range('Pod', { max: { memory: '1Gi' } }),
      object: pod(
        {
          initContainers: [
            container('side', { restartPolicy: 'Always', ...needs({}, { memory: '512Mi' }) }),
            container('init', needs({}, { memory: '1Gi' })),
          ],
        },
        needs({}, { memory: '1Mi' }),
      ),
      refusal: 'maximum memory usage per Pod is 1Gi, but limit is 1536Mi',
    },
    {
      name: 'resources of the Pod replace the sum',
      given: range('Pod', { max: { cpu: 2 } }),
      object: pod(needs({}, { cpu: 3 }), needs({}, { cpu: 1 })),
      refusal: 'maximum cpu usage per Pod is 2, but limit is 3',
    },
    {
      name: 'a resize is checked',
      given: range('Container', { max: { cpu: 2 } }),
      ...RESIZE,
      refusal: 'maximum cpu usage per Container is 2, but limit is 3',
    },
    {
      name: 'a claim is bounded by its request',
      given: range('PersistentVolumeClaim', { max: { storage: '1Gi' } }),
      object: claim('2G'),
      refusal: 'maximum storage usage per PersistentVolumeClaim is 1Gi, but request is 2G',
    },
  ],
  ResourceQuota: [
    {
      name: 'the last free unit can be used',
      given: quota({ cpu: 1 }, {}, { cpu: 0.75 }),
      object: pod({}, needs({ cpu: 0.25 })),
    },
    {
      name: 'a sum beyond the last suffix is still too much',
      given: quota({ cpu: 9 }, {}, { cpu: 1 }),
      object: pod({}, needs({ cpu: '9'.repeat(21) })),
      refusal:
        'exceeded quota: q, requested: cpu=999999999999999999999, used: cpu=1, limited: cpu=9',
    },
    {
      name: 'only what is exceeded is named',
      given: quota(
        { pods: 9, cpu: 1, 'limits.memory': '1Gi' },
        {},
        { pods: 1, cpu: 0.8, 'limits.memory': '1Mi' },
      ),
      object: pod({}, needs({ cpu: 0.25 }, { memory: '1Gi' })),
      refusal:
        'exceeded quota: q, requested: cpu=250m,limits.memory=1Gi, used: cpu=800m,limits.memory=1Mi, limited: cpu=1,limits.memory=1Gi',
    },
    {
      name: 'containers have to state what is limited',
      given: quota({ 'limits.cpu': 1, memory: 1, 'ephemeral-storage': 1 }),
      object: pod({ initContainers: [container('init')] }, needs({ memory: 1 })),
      refusal: 'failed quota: q: must specify limits.cpu for: app,init; memory for: init',
    },
    {
      name: 'resources of the Pod speak for its containers',
      given: quota({ cpu: 1, memory: 1 }),
      object: pod(needs({ cpu: 2 })),
      refusal: 'exceeded quota: q, requested: cpu=2, used: cpu=1, limited: cpu=1',
    },
    {
      name: 'overhead is charged',
      given: [
        ...quota({ cpu: 1, 'limits.cpu': 1 }),
        manifest('node.k8s.io/v1 RuntimeClass', 'heavy', {
          handler: 'vm',
          overhead: { podFixed: { cpu: 0.1 } },
        }),
      ],
      object: pod({ runtimeClassName: 'heavy' }, needs({ cpu: 1 }, { cpu: 2 })),
      refusal:
        'exceeded quota: q, requested: cpu=1100m,limits.cpu=2100m, used: cpu=1,limits.cpu=1, limited: cpu=1,limits.cpu=1',
    },
    {
      name: 'devices and huge pages are charged',
      given: quota({ 'requests.a.test/gpu': 1, 'limits.a.test/gpu': 1, 'hugepages-2Mi': 0 }),
      object: pod({}, needs({ cpu: 1 }, { 'a.test/gpu': 1, 'hugepages-2Mi': '4Mi' })),
      refusal:
        'exceeded quota: q, requested: hugepages-2Mi=4Mi,requests.a.test/gpu=1, used: hugepages-2Mi=0,requests.a.test/gpu=1, limited: hugepages-2Mi=0,requests.a.test/gpu=1',
    },
    {
      name: 'a resize is charged the difference',
      given: quota({ cpu: 1, pods: 1 }),
      ...RESIZE,
      refusal: 'exceeded quota: q, requested: cpu=2, used: cpu=1, limited: cpu=1',
    },
    {
      name: 'another update is free',
      given: quota({ cpu: 1, pods: 1 }),
      stored: pod(),
      patch: merge({ metadata: { labels: { a: 'b' } } }),
    },
    {
      name: 'a Pod that enters a scope is charged in full',
      given: quota({ pods: 1 }, { scopes: ['Terminating'] }),
      stored: pod(),
      patch: merge({ spec: DEADLINE }),
      refusal: NO_MORE_PODS,
    },
    {
      name: 'any kind is counted',
      given: quota({ 'count/deployments.apps': 1, pods: 1 }),
      object: deployment(),
      refusal:
        'exceeded quota: q, requested: count/deployments.apps=1, used: count/deployments.apps=1, limited: count/deployments.apps=1',
    },
    {
      name: 'Secrets are counted by their bare name',
      given: quota({ secrets: 1 }),
      object: manifest('v1 Secret', 's'),
      refusal: 'exceeded quota: q, requested: secrets=1, used: secrets=1, limited: secrets=1',
    },
    {
      name: 'Events are not counted',
      given: quota({ 'count/events': 1 }),
      object: manifest('v1 Event', 'e', { involvedObject: { namespace: 'default' } }),
    },
    {
      name: 'usage has to be known',
      given: quota(
        { pods: 1, 'count/pods': 1, 'ephemeral-storage': 1, secrets: 1 },
        {},
        { pods: 0, 'count/pods': 0 },
      ),
      object: pod(),
      refusal: 'status unknown for quota: q, resources: count/pods,ephemeral-storage,pods',
    },
    {
      name: 'a load balancer takes node ports',
      given: quota({ services: 1, 'services.nodeports': 1, 'services.loadbalancers': 1 }),
      stored: service({}),
      patch: merge({ spec: { type: 'LoadBalancer' } }),
      refusal:
        'exceeded quota: q, requested: services.loadbalancers=1,services.nodeports=2, used: services.loadbalancers=1,services.nodeports=1, limited: services.loadbalancers=1,services.nodeports=1',
    },
    {
      name: 'a load balancer can do without them',
      given: quota({ services: 1, 'services.nodeports': 1 }),
      object: service({ type: 'LoadBalancer', allocateLoadBalancerNodePorts: false }),
      refusal: 'exceeded quota: q, requested: services=1, used: services=1, limited: services=1',
    },
    {
      name: 'storage is charged to its class',
      given: quota({
        'a.storageclass.storage.k8s.io/requests.storage': '1Gi',
        'b.storageclass.storage.k8s.io/requests.storage': '1Gi',
      }),
      object: claim('1.5Gi', { storageClassName: 'a' }),
      refusal:
        'exceeded quota: q, requested: a.storageclass.storage.k8s.io/requests.storage=1536Mi, used: a.storageclass.storage.k8s.io/requests.storage=1Gi, limited: a.storageclass.storage.k8s.io/requests.storage=1Gi',
    },
    {
      name: 'storage is scoped by its attributes',
      given: quota({ 'requests.storage': 0 }, scope('VolumeAttributesClass', 'In', 'fast')),
      object: claim('1Gi', { volumeAttributesClassName: 'fast' }),
      refusal:
        'exceeded quota: q, requested: requests.storage=1Gi, used: requests.storage=0, limited: requests.storage=0',
    },
    {
      name: 'claimed devices are charged to their class',
      given: quota({ 'gpu.deviceclass.resource.k8s.io/devices': 0 }),
      object: manifest('resource.k8s.io/v1 ResourceClaim', 'c', {
        spec: {
          devices: {
            requests: [
              { name: 'a', exactly: { deviceClassName: 'gpu', allocationMode: 'All' } },
              {
                name: 'b',
                firstAvailable: [2, 3].map((count) => ({
                  name: `n${count}`,
                  deviceClassName: 'gpu',
                  count,
                })),
              },
            ],
          },
        },
      }),
      refusal:
        'exceeded quota: q, requested: gpu.deviceclass.resource.k8s.io/devices=35, used: gpu.deviceclass.resource.k8s.io/devices=0, limited: gpu.deviceclass.resource.k8s.io/devices=0',
    },
  ],
  'scopes of a ResourceQuota': SCOPES.flatMap(([term, within, outside]) => {
    const given = quota({ pods: 1 }, scope(...term))
    return [
      {
        name: `${term.join(' ')} counts a Pod within`,
        given,
        object: pod(within),
        refusal: NO_MORE_PODS,
      },
      { name: `${term.join(' ')} ignores a Pod outside`, given, object: pod(outside) },
    ]
  }),
}
