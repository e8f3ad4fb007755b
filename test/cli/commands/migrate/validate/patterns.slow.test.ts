import { expect, test } from 'vitest'
import {
  controller,
  kinds,
  objectOf,
  oldPolicy,
  play,
  pod,
  type Row,
  widget,
  withImages,
} from './setup.ts'

const ofPod = (spec: object) => oldPolicy({ pattern: { spec } })
const ofContainers = (pattern: object) => ofPod({ containers: [pattern] })
const ofLabels = (labels: object) => oldPolicy({ pattern: { metadata: { labels } } })
const ofWidget = (spec: object) => oldPolicy({ pattern: { spec } }, { match: kinds('Widget') })
const container = (fields: object) =>
  pod({ containers: [{ name: 'app', image: 'app:1', ...fields }] })
const memory = (value: unknown) => container({ resources: { limits: { memory: value } } })
const labelled = (labels: object) => pod({}, { labels })
const sizes = (...values: unknown[]) => values.map((size) => widget({ size }))
const socket = { name: 's', hostPath: { path: '/run/docker.sock' } }

const DEFINITION = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Widget', plural: 'widgetry' },
    versions: [{ name: 'v1', schema: { openAPIV3Schema: { type: 'object' } } }],
  },
}
const asWidgetry = (object: ReturnType<typeof widget>) => ({
  object,
  resource: { group: 'example.com', version: 'v1', resource: 'widgetry' },
})

test.each<Row>([
  [
    'wildcards, negation and alternatives',
    ofContainers({ image: 'ghcr.io/*:?.? | *@sha256:* & !*tiller*' }),
    [withImages('ghcr.io/a:1.0', 'b@sha256:1')],
    [withImages('ghcr.io/a:1.10'), withImages('ghcr.io/a:1.0', 'tiller@sha256:1')],
  ],
  [
    'a negated value needs its field',
    ofPod({ schedulerName: '!own' }),
    [pod({ schedulerName: 'default' })],
    [pod({ schedulerName: 'own' }), pod()],
  ],
  [
    'an equality anchor checks a field only if it is there',
    ofPod({ '=(securityContext)': { '=(runAsUser)': '>0' }, '=(hostPID)': 'false' }),
    [
      pod(),
      pod({ securityContext: {}, hostPID: false }),
      pod({ securityContext: { runAsUser: 1 } }),
    ],
    [pod({ securityContext: { runAsUser: 0 } }), pod({ hostPID: true })],
  ],
  [
    'a negation anchor forbids a field',
    ofPod({ '=(volumes)': [{ 'X(hostPath)': 'null' }] }),
    [pod(), pod({ volumes: [{ name: 'a', emptyDir: {} }] })],
    [pod({ volumes: [socket] })],
  ],
  [
    'a conditional anchor picks the items',
    ofContainers({ '(image)': '*:latest', imagePullPolicy: 'Always' }),
    [withImages('a:1'), container({ image: 'a:latest', imagePullPolicy: 'Always' })],
    [withImages('a:1', 'b:latest')],
  ],
  [
    'a conditional anchor on a list holds if one item passes, or the list is empty',
    oldPolicy({
      pattern: {
        '(spec)': { '(volumes)': [{ '(hostPath)': { path: '*.sock' } }] },
        metadata: { labels: { socket: 'yes' } },
      },
    }),
    [
      pod(),
      pod({ volumes: [{ name: 'a' }] }),
      pod({ volumes: [socket] }, { labels: { socket: 'yes' } }),
    ],
    [pod({ volumes: [{ name: 'a' }, socket] }), pod({ volumes: [] })],
  ],
  [
    'a global anchor skips the other keys',
    ofPod({ containers: [{ '<(image)': 'private/*' }], imagePullSecrets: [{ name: 'login' }] }),
    [
      withImages('a:1'),
      pod({ containers: [{ image: 'private/a' }], imagePullSecrets: [{ name: 'login' }] }),
    ],
    [withImages('a:1', 'private/b')],
  ],
  [
    'an existence anchor needs one item',
    ofPod({ '^(containers)': [{ image: 'proxy:*' }] }),
    [withImages('a:1', 'proxy:2')],
    [withImages('a:1')],
  ],
  [
    'quantities and their ranges',
    ofContainers({ resources: { limits: { memory: '64Mi-1Gi' } } }),
    [memory('64Mi'), memory('1024Mi'), memory(100_000_000)],
    [memory('1025Mi'), memory('1M'), pod()],
  ],
  [
    'a missing number counts as 0',
    ofContainers({ resources: { limits: { memory: '<=1Gi' } } }),
    [container({ resources: { limits: {} } })],
    [memory('2Gi'), container({ resources: {} })],
  ],
  [
    'durations',
    oldPolicy({ pattern: { metadata: { annotations: { ttl: '<=2h' } } } }),
    [pod({}, { annotations: { ttl: '120m' } })],
    [pod({}, { annotations: { ttl: '2h1s' } }), pod({}, { annotations: { ttl: 'soon' } })],
  ],
  [
    'a label that is a number equals each way to write it',
    ofLabels({ tier: '1000' }),
    [labelled({ tier: '1k' })],
    [labelled({ tier: 'gold' }), pod()],
  ],
  [
    'a wildcard in the key of a label',
    ofLabels({ 'team.*': '?*', 'X(*.internal)': 'null' }),
    [labelled({ 'team.name': 'a' })],
    [
      labelled({ team: 'a' }),
      labelled({ 'team.name': '' }),
      labelled({ 'team.a': 'a', 'b.internal': '' }),
    ],
  ],
  [
    'a label whose pattern is no string is not checked',
    ofLabels({ on: true }),
    [labelled({ a: 'b' })],
    [pod()],
  ],
  [
    'anyPattern needs one of its patterns',
    oldPolicy({
      anyPattern: [
        { spec: { securityContext: { runAsNonRoot: true } } },
        { spec: { containers: [{ securityContext: { runAsNonRoot: true } }] } },
      ],
    }),
    [
      pod({ securityContext: { runAsNonRoot: true } }),
      container({ securityContext: { runAsNonRoot: true } }),
    ],
    [pod(), pod({ securityContext: { runAsNonRoot: false } })],
  ],
  [
    'a pattern of anyPattern that is skipped does not excuse one that fails',
    oldPolicy({
      anyPattern: [{ spec: { '(hostPID)': true } }, { spec: { '(hostIPC)': true, nodeName: 'a' } }],
    }),
    [pod(), pod({ hostPID: true, hostIPC: true })],
    [pod({ hostIPC: true })],
  ],
  [
    'a variable in a pattern',
    oldPolicy(
      { pattern: { metadata: { name: '{{ request.namespace }}-*' } } },
      { match: kinds('ConfigMap') },
    ),
    [objectOf('v1', 'ConfigMap', {}, { name: 'shop-a' })],
    [objectOf('v1', 'ConfigMap', {}, { name: 'lab-a' })],
  ],
  [
    'the same pattern for all containers, also in templates',
    ofPod({ containers: [{ image: '*@*' }], '=(initContainers)': [{ image: '*@*' }] }),
    [withImages('a@1'), controller('CronJob', withImages('a@1'))],
    [
      pod({ containers: [{ image: 'a@1' }], initContainers: [{ image: 'b' }] }),
      controller('Deployment', withImages('a')),
      controller('CronJob', withImages('a')),
    ],
  ],
  [
    'a field of any type against a text',
    ofWidget({ size: '!big' }),
    sizes('small', 1, 1.5, true),
    [...sizes('big'), widget({}), widget('a')],
  ],
  [
    'a field of any type with a plural name is a list or one value',
    ofWidget({ sizes: '!big' }),
    ['small', [], ['a']].map((each) => widget({ sizes: each })),
    ['big', ['a', 'big']].map((each) => widget({ sizes: each })),
  ],
  [
    'a field of any type against a number',
    ofWidget({ size: 2 }),
    sizes(2, '2', '+02'),
    sizes([2], 3, 2.5, 'two', true, null),
  ],
  [
    'a field of any type against a limit',
    ofWidget({ size: '>1' }),
    sizes(2, 1.5, '2k'),
    sizes(1, '500m', 'a', true, null),
  ],
  [
    'a field of any type against null',
    ofWidget({ size: null }),
    [...sizes(null, 0, '', false), widget({})],
    sizes(1, 'a', true, {}),
  ],
  [
    'an anchor on a field that is no map',
    ofWidget({ '=(size)': { '=(unit)': 'cm' } }),
    [widget({}), ...sizes({})],
    sizes('a', null, [], { unit: 'm' }),
  ],
  [
    'a field of any type against a variable',
    ofWidget({ size: '{{ request.object.metadata.name }}' }),
    sizes('web'),
    sizes('lab', 1, 1.5, true),
  ],
  [
    'a CustomResourceDefinition names the resource',
    [ofWidget({ size: 'big' }), DEFINITION],
    [widget({}), asWidgetry(widget({ size: 'big' }))],
    [asWidgetry(widget({}))],
  ],
  [
    'quotes and CEL in keys and values stay text',
    ofWidget({ "a'] || true || ['": 'b\' || true \\ "' }),
    [widget({ "a'] || true || ['": "b'" })],
    [widget({}), widget({ "a'] || true || ['": 'c' })],
  ],
])('%s', async (...row) => {
  const { got, expected } = await play(row)
  expect(got).toEqual(expected)
})
