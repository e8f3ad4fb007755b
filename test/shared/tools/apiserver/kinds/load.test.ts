import { describe, expect, test } from 'vitest'
import { loadCatalog } from '#shared/tools/apiserver/kinds/load.ts'
import { catalog, kindOf } from './served.ts'

const PODS = { group: '', version: 'v1', resource: 'pods' }
const V1 = kindOf('autoscaling/v1 HorizontalPodAutoscaler')
const V2 = kindOf('autoscaling/v2 HorizontalPodAutoscaler')
const METRICS = 'autoscaling.alpha.kubernetes.io/metrics'

describe('the catalog', () => {
  test.each([
    ['exec', '', 'PodExecOptions', ['connect']],
    ['eviction', 'policy', 'Eviction', ['create']],
    ['status', '', 'Pod', ['get', 'patch', 'update']],
  ])('pods/%s has its kind and verbs', (subresource, group, kind, verbs) => {
    expect(catalog.resource(PODS, subresource)).toMatchObject({
      kind: { gvk: { group, kind } },
      verbs,
    })
  })

  test('the kind of a subresource has no resource', () => {
    expect(catalog.resourceOf('autoscaling/v1', 'Scale')).toBeUndefined()
  })

  test.each([
    [32, false],
    [33, true],
  ])('1.%i serves what came with 1.33: %s', async (minor, isServed) => {
    const { resource, resourceOf } = await loadCatalog({ minor, definitions: [] })
    const found = [resource(PODS, 'resize'), resourceOf('networking.k8s.io/v1', 'ServiceCIDR')]
    expect(found.map(Boolean)).toEqual([isServed, isServed])
  })

  test('a schema says how its lists merge', () => {
    expect(kindOf('Service').schema.fields?.get('spec')?.fields?.get('ports')).toMatchObject({
      topology: 'map',
      keys: ['port', 'protocol'],
      patchStrategy: 'merge',
      patchMergeKey: 'port',
    })
  })
})

describe('conversion', () => {
  test('an Event changes its group and the names of its fields', () => {
    const core = catalog.resourceOf('v1', 'Event')!
    const { kind } = catalog.equivalents(core)[0]!
    const { object } = core.kind.decode({ message: 'm', count: 2 })
    const converted = catalog.convert(object, core.kind, kind)
    expect(converted).toMatchObject({
      apiVersion: 'events.k8s.io/v1',
      note: 'm',
      deprecatedCount: 2,
    })
    expect(catalog.convert(converted, kind, core.kind)).toEqual(object)
  })

  const metric = { name: 'queue', selector: { matchLabels: { App: 'a' } } }
  const average = { type: 'AverageValue', averageValue: '2' }
  const percent = { type: 'Utilization', averageUtilization: 50 }
  const total = { type: 'Value', value: '3' }

  test.each([
    { type: 'Resource', resource: { name: 'cpu', target: percent } },
    {
      type: 'ContainerResource',
      containerResource: { name: 'cpu', container: 'a', target: percent },
    },
    { type: 'Pods', pods: { metric, target: average } },
    { type: 'External', external: { metric, target: total } },
    { type: 'Object', object: { metric, describedObject: { name: 'a' }, target: total } },
  ])('an autoscaler with a metric of type $type comes back whole from v1', (each) => {
    const written = {
      spec: { metrics: [each], behavior: {} },
      status: { conditions: [{ type: 'A' }] },
    }
    const object = V2.withDefaults(V2.decode(written).object)
    expect(catalog.convert(catalog.convert(object, V2, V1), V1, V2)).toEqual(object)
  })

  test('v1 keeps other metrics than CPU in an annotation', () => {
    const metrics = [{ type: 'Resource', resource: { name: 'memory', target: average } }]
    expect(catalog.convert({ spec: { metrics } }, V2, V1).metadata).toEqual({
      annotations: {
        [METRICS]: '[{"type":"Resource","resource":{"name":"memory","targetAverageValue":"2"}}]',
      },
    })
  })

  test.each(['[', '{}', '[{"type":1}]'])('the malformed annotation %s is dropped', (text) => {
    expect(V1.withDefaults({ metadata: { annotations: { [METRICS]: text } } })).toEqual(
      V1.withDefaults({}),
    )
  })
})
