import { expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { gadgets, withSpec } from '../apiserver/kinds/definition.ts'
import { deployment, object, pod } from './objects.ts'
import { policy, scanned, yamlOf } from './scanned.ts'

const ENFORCE = 'pod-security.kubernetes.io/enforce'
const NAMESPACES = [
  object('Namespace', 'baseline', {}, { labels: { [ENFORCE]: 'baseline' } }),
  object('Namespace', 'restricted', {}, { labels: { [ENFORCE]: 'restricted' } }),
  object(
    'Namespace',
    'pinned',
    {},
    { labels: { [ENFORCE]: 'restricted', [`${ENFORCE}-version`]: 'v1.34' } },
  ),
]

const of = (apiVersion: string, kind: string, body: object) => ({
  apiVersion,
  kind,
  metadata: { name: 'a' },
  ...body,
})
const service = (name: string, spec: object = {}, metadata: object = {}) =>
  object('Service', name, { spec: { ports: [{ port: 80 }], ...spec } }, metadata)
const allowing = (cidr: string, except: string[] = []) =>
  of('networking.k8s.io/v1', 'NetworkPolicy', {
    spec: { ingress: [{ from: [{ ipBlock: { cidr, except } }] }] },
  })
const withInit = (more: object) => pod({ initContainers: [{ name: 'init', image: 'a', ...more }] })
const rule = (action: string) => [{ action, exitCodes: { operator: 'In', values: [1] } }]
const hardened = (namespace: string, hostUsers: boolean, more: object) =>
  pod(
    { hostUsers, securityContext: { seccompProfile: { type: 'RuntimeDefault' } } },
    {
      securityContext: {
        allowPrivilegeEscalation: false,
        capabilities: { drop: ['ALL'] },
        ...more,
      },
    },
    { namespace },
  )
const UNMASKED = { runAsNonRoot: true, procMount: 'Unmasked' }
const template = (container: object = {}, spec: object = {}) => ({
  metadata: { labels: { app: 'a' } },
  spec: pod(spec, container).spec,
})
const statefulSet = (maxUnavailable: number) =>
  of('apps/v1', 'StatefulSet', {
    spec: {
      selector: { matchLabels: { app: 'a' } },
      template: template(),
      updateStrategy: { rollingUpdate: { maxUnavailable } },
    },
  })
const job = (suspend: boolean, cpu: string) =>
  of('batch/v1', 'Job', {
    spec: {
      suspend,
      template: template({ resources: { requests: { cpu } } }, { restartPolicy: 'Never' }),
    },
  })

/** The verdicts of Kubernetes 1.34 to 1.37, with a warning as a pass. Without a version, only what 1.35 to 1.37 all pass may pass. */
async function judge(manifest: object, old?: object): Promise<string> {
  const more = old && { old: [{ name: 'old.yaml', text: yamlOf(old) }] }
  const verdicts: string[] = []
  for (const minor of [undefined, 34, 35, 36, 37]) {
    const report = await scanned(yamlOf(manifest), [policy('any', 'true'), ...NAMESPACES], {
      minor,
      ...more,
    })
    const found = report.objects.flatMap(({ findings }) => findings.map(({ verdict }) => verdict))
    expect(report.faults).toEqual([])
    verdicts.push((['fail', 'unknown'] as const).find((each) => found.includes(each)) ?? 'pass')
  }
  const [assumed, ...stated] = verdicts
  expect(assumed === 'pass').toBe(stated.slice(1).every((each) => each === 'pass'))
  return stated.join(' ')
}

testVariants(
  [
    [
      'root in a user namespace',
      'fail pass pass pass',
      hardened('restricted', false, { runAsUser: 0 }),
    ],
    ['root without one', 'fail fail fail fail', hardened('restricted', true, { runAsUser: 0 })],
    [
      'root under the standards of 1.34',
      'fail fail fail fail',
      hardened('pinned', false, { runAsUser: 0 }),
    ],
    [
      'an unmasked /proc under baseline',
      'fail pass pass pass',
      hardened('baseline', false, UNMASKED),
    ],
    [
      'an unmasked /proc under restricted',
      'fail fail fail fail',
      hardened('restricted', false, UNMASKED),
    ],
    [
      'a newly safe sysctl',
      'fail fail fail pass',
      pod(
        { securityContext: { sysctls: [{ name: 'net.ipv4.tcp_notsent_lowat', value: '1' }] } },
        {},
        { namespace: 'baseline' },
      ),
    ],
    ['a Service name with a leading digit', 'fail fail pass pass', service('3d')],
    [
      'an Ingress for that Service',
      'fail fail pass pass',
      object('Ingress', 'a', {
        spec: { defaultBackend: { service: { name: '3d', port: { number: 80 } } } },
      }),
    ],
    ['a plain CIDR', 'pass pass pass pass', allowing('2001:0db8::/32', ['2001:db8::1/128'])],
    ['the CIDR of all addresses', 'pass pass pass pass', allowing('0.0.0.0/0')],
    ['a CIDR with host bits', 'pass pass fail fail', allowing('192.0.2.5/24')],
    [
      'an exception with host bits',
      'pass pass fail fail',
      allowing('192.0.2.0/24', ['192.0.2.5/25']),
    ],
    ['a prefix length with a leading zero', 'pass pass fail fail', allowing('10.0.0.0/08')],
    [
      'a source range with host bits',
      'pass pass fail fail',
      service('a', { type: 'LoadBalancer', loadBalancerSourceRanges: [' 192.0.2.5/24'] }),
    ],
    [
      'an annotated source range with host bits',
      'pass pass fail fail',
      service(
        'a',
        { type: 'LoadBalancer' },
        {
          annotations: {
            'service.beta.kubernetes.io/load-balancer-source-ranges': '10.0.0.0/8, 192.0.2.5/24',
          },
        },
      ),
    ],
    [
      'an IPv4-mapped external address',
      'pass pass fail fail',
      service('a', { externalIPs: ['::ffff:192.0.2.5'] }),
    ],
    [
      'a name server with a leading zero',
      'pass pass fail fail',
      deployment({ dnsConfig: { nameservers: ['192.0.2.05'] } }),
    ],
    ['a host alias with one', 'pass pass fail fail', pod({ hostAliases: [{ ip: '192.0.2.05' }] })],
    [
      'Endpoints with one',
      'pass pass fail fail',
      of('v1', 'Endpoints', { subsets: [{ addresses: [{ ip: '192.0.2.05' }] }] }),
    ],
    [
      'an EndpointSlice with one',
      'pass pass fail fail',
      of('discovery.k8s.io/v1', 'EndpointSlice', {
        addressType: 'IPv4',
        endpoints: [{ addresses: ['192.0.2.05'] }],
      }),
    ],
    [
      'RestartAllContainers',
      'pass fail pass pass',
      pod({}, { restartPolicy: 'Never', restartPolicyRules: rule('RestartAllContainers') }),
    ],
    [
      'a sidecar with restart rules',
      'pass fail pass pass',
      withInit({ restartPolicy: 'Always', restartPolicyRules: rule('Restart') }),
    ],
    [
      'restart rules without a policy',
      'pass fail fail fail',
      withInit({ restartPolicyRules: rule('Restart') }),
    ],
    [
      'an init container that a resize restarts',
      'pass pass fail fail',
      withInit({ resizePolicy: [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }] }),
    ],
    [
      'MountOption',
      'fail fail fail pass',
      pod({ securityContext: { seLinuxChangePolicy: 'MountOption' } }),
    ],
    [
      'a template with an empty image volume',
      'pass pass pass fail',
      of('v1', 'PodTemplate', { template: template({}, { volumes: [{ name: 'a', image: {} }] }) }),
    ],
    [
      'an autoscaler that scales to zero',
      'fail fail fail pass',
      of('autoscaling/v2', 'HorizontalPodAutoscaler', {
        spec: {
          scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' },
          minReplicas: 0,
          maxReplicas: 1,
          metrics: [
            {
              type: 'External',
              external: { metric: { name: 'a' }, target: { type: 'Value', value: '1' } },
            },
          ],
        },
      }),
    ],
    [
      'a webhook configuration with the name of a static one',
      'pass pass pass fail',
      of('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', {
        metadata: { name: 'a.static.k8s.io' },
      }),
    ],
    [
      'a ReplicationController with a name and an invalid generateName',
      'fail pass pass pass',
      of('v1', 'ReplicationController', {
        metadata: { name: 'a', generateName: 'Wrong' },
        spec: { template: template() },
      }),
    ],
    [
      'a ConfigMap with those',
      'fail fail fail fail',
      of('v1', 'ConfigMap', { metadata: { name: 'a', generateName: 'Wrong' } }),
    ],
    [
      'an example beside the types of an int-or-string',
      'pass pass fail fail',
      gadgets(
        withSpec({
          'x-kubernetes-int-or-string': true,
          anyOf: [{ type: 'integer' }, { type: 'string', example: '10%' }],
        }),
      ),
    ],
    [
      'an example for the metadata of a custom resource',
      'pass pass fail fail',
      gadgets({
        schema: {
          openAPIV3Schema: {
            type: 'object',
            properties: { metadata: { type: 'object', example: {} } },
          },
        },
      }),
    ],
    [
      'a default that overflows its int32',
      'pass pass fail fail',
      gadgets(withSpec({ type: 'integer', format: 'int32', default: 2 ** 31 })),
    ],
    [
      'a negative tolerance',
      'pass fail fail fail',
      of('autoscaling/v2', 'HorizontalPodAutoscaler', {
        spec: {
          scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' },
          maxReplicas: 1,
          behavior: { scaleDown: { tolerance: '-1' } },
        },
      }),
    ],
    ['maxUnavailable: 2', 'pass pass pass pass', statefulSet(2)],
    ['maxUnavailable: 0', 'pass pass pass fail', statefulSet(0)],
    [
      'a field of 1.35',
      'fail unknown unknown unknown',
      of('storage.k8s.io/v1', 'CSIDriver', { spec: { serviceAccountTokenInSecrets: true } }),
    ],
    ['a field of 1.35 alone', 'fail unknown fail fail', deployment({ workloadRef: { name: 'a' } })],
    [
      'a field of 1.37',
      'fail fail fail unknown',
      deployment({ volumes: [{ name: 'a', emptyDir: { mode: 448 } }] }),
    ],
    [
      'that field in the wrong place',
      'fail fail fail fail',
      deployment({ volumes: [{ name: 'a', mode: 448 }] }),
    ],
    [
      'the status of a dump of 1.35',
      'fail pass pass pass',
      { ...pod(), status: { allocatedResources: { cpu: '1' } } },
    ],
    [
      'a projected trust bundle',
      'pass pass pass unknown',
      pod({
        volumes: [
          { name: 'a', projected: { sources: [{ clusterTrustBundle: { name: 'a', path: 'a' } }] } },
        ],
      }),
    ],
    [
      'a Pod with a request of its own',
      'pass pass pass unknown',
      pod({ resources: { requests: { cpu: '1' } } }),
    ],
    [
      'a Pod that limits only its memory',
      'pass pass pass pass',
      pod({ resources: { requests: { cpu: '1' }, limits: { memory: '1Gi' } } }),
    ],
    [
      'such a Pod whose containers all limit their CPU',
      'pass pass pass unknown',
      pod({
        resources: { requests: { cpu: '1' }, limits: { memory: '1Gi' } },
        containers: [{ name: 'a', image: 'a', resources: { limits: { cpu: '1' } } }],
      }),
    ],
    [
      'a Pod with a limit of its own',
      'pass pass pass pass',
      pod({ resources: { limits: { cpu: '1' } } }),
    ],
  ],
  oneIn(3),
)('in 1.34 to 1.37, %s gets: %s', async (_, expected, manifest) => {
  expect(await judge(manifest)).toBe(expected)
})

test.each([
  [
    'keeps a CIDR with host bits',
    'pass pass pass pass',
    allowing('192.0.2.5/24'),
    allowing('192.0.2.5/24', ['192.0.2.0/25']),
  ],
  ['brings another', 'pass pass fail fail', allowing('192.0.2.5/24'), allowing('192.0.2.6/24')],
  ['resizes a suspended Job', 'fail fail unknown unknown', job(true, '1'), job(true, '2')],
  ['resizes a running Job', 'fail fail fail fail', job(false, '1'), job(false, '2')],
])('in 1.34 to 1.37, an update that %s gets: %s', async (_, expected, old, manifest) => {
  expect(await judge(manifest, old)).toBe(expected)
})

test('a policy does not judge an object without its newer field', async () => {
  const driver = of('storage.k8s.io/v1', 'CSIDriver', {
    spec: { serviceAccountTokenInSecrets: true },
  })
  const demand = policy('p', 'has(object.spec.serviceAccountTokenInSecrets)')
  const { objects, exitCode } = await scanned(yamlOf(driver), [demand], { minor: 35 })
  expect(objects.flatMap(({ findings }) => findings)).toMatchObject([
    { verdict: 'unknown', message: expect.stringContaining('spec.serviceAccountTokenInSecrets') },
  ])
  expect(exitCode).not.toBe(0)
})

test('a kind of 1.37 is not called a misspelling', async () => {
  const bundle = of('certificates.k8s.io/v1', 'ClusterTrustBundle', {})
  const { faults } = await scanned(yamlOf(bundle), [policy('any', 'true')], { minor: 37 })
  const message = expect.stringContaining('from Kubernetes 1.37 on')
  expect(faults[0]).toMatchObject({ message })
})

test('a version after 1.37 is judged as that one, and a notice says so', async () => {
  const { notices } = await scanned(yamlOf(pod()), [policy('any', 'true')], { minor: 38 })
  const message = 'Kubernetes 1.38 has the fields and feature gates of 1.37'
  expect(notices).toContainEqual({ type: 'assumed', message })
})
