import { expect, test } from 'vitest'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { deployment, object, pod } from './objects.ts'
import { about, policy, scanned, yamlOf } from './scanned.ts'

const RESTRICTED = object(
  'Namespace',
  'strict',
  {},
  { labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } },
)
const RESTART_ALL = { action: 'RestartAllContainers', exitCodes: { operator: 'In', values: [1] } }
const service = (name: string) => object('Service', name, { spec: { ports: [{ port: 80 }] } })
const of = (apiVersion: string, kind: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name: 'a' },
  spec,
})
const autoscaler = (minReplicas: number) =>
  of('autoscaling/v2', 'HorizontalPodAutoscaler', { minReplicas, maxReplicas: 2 })

async function listGates(refused: object, minor: number): Promise<string[]> {
  const report = await scanned(yamlOf(refused), [policy('any', 'true'), RESTRICTED], { minor })
  expect(report.exitCode).toBe(1)
  return report.notices.flatMap(({ message }) => /feature gate (\w+)/.exec(message)?.[1] ?? [])
}

test.each([
  ['HPAScaleToZero', 34, autoscaler(0)],
  ['RelaxedEnvironmentVariableValidation', 31, deployment({}, { env: [{ name: 'a:b' }] })],
  ['RelaxedDNSSearchValidation', 32, pod({ dnsConfig: { searches: ['_a.example.com'] } })],
  ['SELinuxMount', 36, pod({ securityContext: { seLinuxChangePolicy: 'MountOption' } })],
  ['RelaxedServiceNameValidation', 34, service('1st')],
  [
    'RelaxedServiceNameValidation',
    34,
    of('networking.k8s.io/v1', 'Ingress', {
      defaultBackend: { service: { name: '1st', port: { number: 80 } } },
    }),
  ],
  [
    'RestartAllContainersOnContainerExits',
    35,
    pod({}, { restartPolicy: 'Never', restartPolicyRules: [RESTART_ALL] }),
  ],
  [
    'TaintTolerationComparisonOperators',
    35,
    pod({ tolerations: [{ key: 'a', operator: 'Gt', value: '1' }] }),
  ],
  [
    'StatefulSetRecreateStrategy',
    37,
    of('apps/v1', 'StatefulSet', {
      ...objectAt(deployment() as JsonObject, 'spec'),
      updateStrategy: { type: 'Recreate' },
    }),
  ],
  ['UserNamespacesHostNetworkSupport', 35, pod({ hostUsers: false, hostNetwork: true })],
  [
    'UserNamespacesPodSecurityStandards',
    34,
    pod({ hostUsers: false }, {}, { namespace: 'strict' }),
  ],
])('a refusal names the gate %s in 1.%i', async (gate, minor, refused) => {
  expect(await listGates(refused, minor)).toEqual([gate])
})

test.each([
  ['no gate allows the number', 34, autoscaler(-1)],
  ['no gate allows the name', 34, service('a_b')],
  ['the version does not have it yet', 33, service('1st')],
  ['the Pod has no user namespace', 34, pod({}, {}, { namespace: 'strict' })],
])('a refusal names no gate if %s', async (_, minor, refused) => {
  expect(await listGates(refused, minor)).toEqual([])
})

test.each([
  [
    'MutatingAdmissionPolicy',
    pod(),
    [of('admissionregistration.k8s.io/v1beta1', 'MutatingAdmissionPolicy', about(['pods']))],
  ],
])('the gate %s is named where it is assumed to be on', async (gate, manifest, held) => {
  const { notices } = await scanned(yamlOf(manifest), [policy('any', 'true'), ...held], {
    minor: 35,
  })
  expect(notices).toContainEqual({ type: 'assumed', message: `the feature gate ${gate} is on` })
})
