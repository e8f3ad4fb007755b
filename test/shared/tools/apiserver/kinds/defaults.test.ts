import { describe, expect, test } from 'vitest'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { builtInType } from '#shared/schema/built-in.ts'
import { builtInResources } from '#shared/tools/apiserver/kinds/built-in.ts'
import { roundTrips } from '#shared/tools/apiserver/kinds/convert/internal.ts'
import { defaulter } from '#shared/tools/apiserver/kinds/defaults/apply.ts'
import { CORE_DEFAULTS } from '#shared/tools/apiserver/kinds/defaults/core.ts'
import { DERIVED_DEFAULTS } from '#shared/tools/apiserver/kinds/defaults/derived.ts'
import { GROUP_DEFAULTS } from '#shared/tools/apiserver/kinds/defaults/groups.ts'
import { decodeStruct } from '#shared/tools/apiserver/kinds/go/decode.ts'
import { loadCatalog, TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { NEWEST_MINOR } from '#shared/tools/apiserver/versions.ts'
import { holding, kindOf, valueAt } from './served.ts'

function defaulted(name: string, path: string, value: JsonValue): JsonValue {
  const kind = kindOf(name)
  const { object } = kind.decode(holding(path, value))
  const before = structuredClone(object)
  const result = kind.withDefaults(object)
  expect(object).toEqual(before)
  return valueAt(result, path)!
}

const cpu = (side: string, amount: string) => ({ resources: { [side]: { cpu: amount } } })
const ON_HOST = { hostNetwork: true, containers: [{ ports: [{ containerPort: 53 }] }] }
const DIGEST = `sha256:${'0'.repeat(64)}`

describe('defaults', () => {
  test.each<[string, JsonObject, string, JsonValue | undefined]>([
    ['Pod', {}, 'terminationGracePeriodSeconds', 30],
    ['Pod', { terminationGracePeriodSeconds: 0 }, 'terminationGracePeriodSeconds', 0],
    ['Pod', { terminationGracePeriodSeconds: -5 }, 'terminationGracePeriodSeconds', 1],
    ['Pod', { serviceAccount: 'old' }, 'serviceAccountName', 'old'],
    ['Pod', { serviceAccount: 'old', serviceAccountName: 'new' }, 'serviceAccount', 'new'],
    ['Pod', { volumes: [{ name: 'a' }] }, 'volumes.0.emptyDir', {}],
    ['Pod', { volumes: [{ secret: {} }] }, 'volumes.0', { name: '', secret: { defaultMode: 420 } }],
    ['Pod', ON_HOST, 'containers.0.ports.0', { containerPort: 53, hostPort: 53, protocol: 'TCP' }],
    ['Pod', { containers: [cpu('limits', '1500u')] }, 'containers.0.resources.requests.cpu', '2m'],
    ['Pod', cpu('limits', '4'), 'resources.requests.cpu', '4'],
    [
      'Pod',
      { ...cpu('limits', '4'), containers: [cpu('requests', '1'), cpu('limits', '2')] },
      'resources.requests.cpu',
      '3',
    ],
    [
      'Pod',
      { ...cpu('limits', '4'), initContainers: [cpu('requests', '-2')] },
      'resources.requests.cpu',
      '-2',
    ],
    [
      'Pod',
      { ...cpu('limits', '4'), containers: [cpu('requests', '0'), cpu('requests', '1.500')] },
      'resources.requests.cpu',
      '1500m',
    ],
    [
      'batch/v1 Job',
      { template: { spec: ON_HOST } },
      'template.spec.containers.0.ports.0.hostPort',
      undefined,
    ],
    ['batch/v1 Job', {}, 'completions', 1],
    ['batch/v1 Job', { parallelism: 2 }, 'completions', undefined],
    ['batch/v1 CronJob', {}, 'jobTemplate.spec.completions', undefined],
    ['apps/v1 Deployment', {}, 'strategy.rollingUpdate.maxSurge', '25%'],
    ['apps/v1 Deployment', { strategy: { type: 'Recreate' } }, 'strategy.rollingUpdate', undefined],
    [
      'apps/v1 StatefulSet',
      { volumeClaimTemplates: [{}] },
      'volumeClaimTemplates.0.apiVersion',
      'v1',
    ],
    ['Service', { ports: [{ port: 53 }] }, 'ports.0.targetPort', 53],
    ['Service', {}, 'externalTrafficPolicy', undefined],
    ['Service', { externalIPs: ['192.0.2.1'] }, 'externalTrafficPolicy', 'Cluster'],
    ['Service', { sessionAffinityConfig: {} }, 'sessionAffinityConfig', undefined],
    [
      'Service',
      { sessionAffinity: 'ClientIP' },
      'sessionAffinityConfig.clientIP.timeoutSeconds',
      10_800,
    ],
    ['Service', { sessionAffinity: 'x', sessionAffinityConfig: {} }, 'sessionAffinityConfig', {}],
    ['Node', { podCIDR: 'a', podCIDRs: ['b', 'c'] }, 'podCIDRs', ['a']],
    [
      'LimitRange',
      { limits: [{ type: 'Container', min: { cpu: 1 }, max: { cpu: 2 } }] },
      'limits.0.defaultRequest.cpu',
      '2',
    ],
    ['autoscaling/v1 HorizontalPodAutoscaler', {}, 'targetCPUUtilizationPercentage', 80],
    ['admissionregistration.k8s.io/v1 MutatingAdmissionPolicy', {}, 'failurePolicy', 'Fail'],
  ])('a %s with the spec %j has %s %j', (kind, spec, path, expected) => {
    expect(valueAt(defaulted(kind, 'spec', spec), path)).toEqual(expected)
  })

  test.each([
    ['a', 'Always'],
    ['Host:5000/a', 'Always'],
    [`a:latest@${DIGEST}`, 'Always'],
    [`a@${DIGEST}`, 'IfNotPresent'],
    ['a:1', 'IfNotPresent'],
    ['Invalid', 'IfNotPresent'],
  ])('the image %s is pulled %s', (image, imagePullPolicy) => {
    expect(defaulted('Pod', 'spec.containers.0', { image })).toMatchObject({ imagePullPolicy })
  })

  test.each([
    [36, 'RollingUpdate', { partition: 0 }],
    [37, 'RollingUpdate', { partition: 0, maxUnavailable: 1 }],
    [37, 'OnDelete', { partition: 0 }],
  ])('in 1.%i, a StatefulSet under %s has the rollingUpdate %j', async (minor, type, expected) => {
    const catalog = await loadCatalog({ minor, definitions: [] })
    const { kind } = catalog.resourceOf('apps/v1', 'StatefulSet')!
    const object = kind.withDefaults(holding('spec.updateStrategy', { type, rollingUpdate: {} }))
    expect(valueAt(object, 'spec.updateStrategy.rollingUpdate')).toEqual(expected)
  })

  test('the overhead of a RuntimeClass is not rounded', () => {
    expect(defaulted('node.k8s.io/v1 RuntimeClass', 'overhead.podFixed.cpu', '1u')).toBe('1u')
  })

  test.each([
    [false, { data: { a: 'w6k=' } }],
    [true, { data: { a: '' }, stringData: { a: 'é' } }],
  ])(
    'stringData moves into data unless the object stays versioned: %s',
    (staysVersioned, expected) => {
      const secret = { data: { a: '' }, stringData: { a: 'é' } }
      const { data, stringData } = kindOf('Secret').withDefaults(secret, { staysVersioned })
      expect({ data, stringData }).toEqual(expected)
    },
  )

  test('every kind is at rest once it has them', () => {
    for (const { kind } of builtInResources(TYPES_MINOR)) {
      const object = kind.withDefaults(kind.decode({}).object)
      expect(kind.decode(object)).toEqual({ object, unknownFields: [] })
      expect(kind.withDefaults(object)).toEqual(object)
    }
  })

  test('the tables name types and fields that exist', () => {
    const tables = {
      ...CORE_DEFAULTS,
      ...GROUP_DEFAULTS,
      ...DERIVED_DEFAULTS,
      ...roundTrips(builtInType),
    }
    for (const name of Object.keys(tables)) {
      expect(
        () => decodeStruct(builtInType(name), {}, defaulter(NEWEST_MINOR, {})),
        name,
      ).not.toThrow()
    }
  })
})
