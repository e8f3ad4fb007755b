import type { JsonObject } from '#shared/json.ts'
import { container, deployment, type Examples, manifest, type Situation } from '../examples.ts'
import { configMap, ENV, variables, withMain } from './patch-examples.ts'

const PORTS = 'spec.template.spec.containers.ports'
const OPEN = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
const PROPERTIES = {
  tags: { type: 'array', items: { type: 'string' }, 'x-kubernetes-list-type': 'set' },
  whole: { ...OPEN, 'x-kubernetes-map-type': 'atomic' },
  free: OPEN,
}
export const GADGETS = manifest(
  'apiextensions.k8s.io/v1 CustomResourceDefinition',
  'gadgets.a.test',
  {
    spec: {
      group: 'a.test',
      scope: 'Namespaced',
      names: { kind: 'Gadget', plural: 'gadgets' },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          schema: { openAPIV3Schema: { type: 'object', properties: PROPERTIES } },
        },
      ],
    },
  },
)

const gadget = (key: string) =>
  manifest('a.test/v1 Gadget', 'g', {
    tags: [key],
    whole: { [key]: 1 },
    free: { [key]: 1, list: [key] },
  })
const apply = (body: JsonObject, options: JsonObject = {}): Situation => ({
  patch: { type: 'apply', body },
  options: { fieldManager: 'me', ...options },
})
const force = (body: JsonObject) => apply(body, { force: true })
const noted = (last: JsonObject) => ({
  annotations: { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(last) },
})
const toFinalizers = (names: string) => [...names].map((name) => `a.test/${name}`)
const withFinalizers = (names: string, metadata: JsonObject = {}) =>
  deployment({}, {}, { finalizers: toFinalizers(names), ...metadata })

/** A ConfigMap with the keys a, b and c. `me Apply ab` says that `me` applied the first two. */
function shared(owners: string[], metadata: JsonObject = {}): JsonObject {
  const managedFields = owners.map((owner) => {
    const [manager = '', operation = '', keys = ''] = owner.split(' ')
    const fieldsV1 = { 'f:data': Object.fromEntries([...keys].map((key) => [`f:${key}`, {}])) }
    return { manager, operation, apiVersion: 'v1', fieldsType: 'FieldsV1', fieldsV1 }
  })
  return configMap({ a: '1', b: '1', c: '1' }, { managedFields, ...metadata })
}

export const APPLY_EXAMPLES: Examples = {
  'server-side apply': [
    ...Object.entries({ D: 'ABCD', DB: 'ADBC', BD: 'ABCD', BA: 'BCA', CDA: 'BCDA' }).map(
      ([applied, merged]) => ({
        name: `merges the items ${applied} into ABC as ${merged}`,
        stored: withMain({ env: variables('ABC') }),
        ...force(withMain({ env: variables(applied) })),
        fields: { [ENV]: variables(merged) },
      }),
    ),
    {
      name: 'finds an item by the default of its key',
      stored: withMain({ ports: [{ containerPort: 53, protocol: 'UDP' }, { containerPort: 53 }] }),
      ...force(withMain({ ports: [{ containerPort: 53, name: 'dns' }] })),
      fields: { [`${PORTS}.name`]: [undefined, 'dns'] },
    },
    {
      name: 'follows the schema of a custom resource',
      given: [GADGETS],
      stored: gadget('a'),
      ...force(gadget('b')),
      fields: { tags: ['a', 'b'], whole: { b: 1 }, free: { a: 1, b: 1, list: ['b'] } },
    },
    {
      name: 'removes nothing with null',
      stored: shared(['helm Apply abc']),
      ...apply(configMap(null)),
      fields: { 'data.a': '1' },
    },
    {
      name: 'removes what only this manager had',
      stored: shared(['me Apply abc', 'helm Apply b']),
      ...apply(configMap({ a: '2' })),
      fields: { data: { a: '2', b: '1' } },
    },
    {
      name: 'writes only the status through its subresource',
      stored: deployment(),
      subresource: 'status',
      ...apply({ ...deployment({}, { replicas: 5 }), status: { replicas: 2 } }),
      fields: { 'spec.replicas': 1, 'status.replicas': 2 },
    },
    {
      name: 'ignores the status otherwise',
      stored: { ...deployment(), status: { replicas: 1 } },
      ...apply({ ...deployment(), status: { replicas: 2 } }),
      fields: { 'status.replicas': 1 },
    },
    {
      name: 'shares a field with the same value',
      stored: shared(['helm Apply a']),
      ...apply(configMap({ a: '1' })),
    },
    {
      name: 'conflicts over another value',
      stored: shared(['helm Apply a']),
      ...apply(configMap({ a: '2' })),
      refusal: 'Apply failed with 1 conflict: conflict with "helm": .data.a',
    },
    {
      name: 'conflicts even with its own updates',
      stored: shared(['me Update c', 'helm Apply ab']),
      ...apply(configMap({ c: '2', b: '2', a: '2' })),
      refusal:
        'Apply failed with 3 conflicts: conflicts with "helm":\n- .data.a\n- .data.b\nconflicts with "me" using v1:\n- .data.c',
    },
    {
      name: 'takes a field by force',
      stored: shared(['helm Apply a']),
      ...force(configMap({ a: '2' })),
      fields: { 'data.a': '2' },
    },
    {
      name: 'lets kubectl take what it applied client-side',
      stored: shared(['old Update ab'], noted(configMap({ a: '1' }))),
      ...apply(configMap({ a: '2' }), { fieldManager: 'kubectl' }),
      fields: { 'data.a': '2' },
    },
    {
      name: 'does not let it take what changed since',
      stored: shared(['old Update ab'], noted(configMap({ a: '1', b: '0' }))),
      ...apply(configMap({ a: '2', b: '2' }), { fieldManager: 'kubectl' }),
      refusal: 'Apply failed with 1 conflict: conflict with "old" using v1: .data.b',
    },
  ],
  'an apply configuration': [
    {
      name: 'has no unknown field',
      ...apply(withMain({ colour: 1 })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.template.spec.containers[name="app"].colour: field not declared in schema',
    },
    {
      name: 'has no key twice',
      ...apply(withMain({ env: variables('AABB') })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): errors:\n  .spec.template.spec.containers[name="app"].env: duplicate entries for key [name="A"]\n  .spec.template.spec.containers[name="app"].env: duplicate entries for key [name="B"]',
    },
    {
      name: 'has no number for a string',
      ...apply(withMain({ args: [1] })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.template.spec.containers[name="app"].args[0]: expected string, got &value.valueUnstructured{Value:1}',
    },
    {
      name: 'has no string for a number',
      ...apply(deployment({}, { replicas: '1' })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.replicas: expected numeric (int or float), got string',
    },
    {
      name: 'has no string for a boolean',
      ...apply(deployment({}, { paused: 'yes' })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.paused: expected boolean, got &{yes}',
    },
    {
      name: 'has no map for a list',
      ...apply(withMain({ env: { A: 1 } })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.template.spec.containers[name="app"].env: expected list, got &{map[A:1]}',
    },
    {
      name: 'has no list for a map',
      ...apply(withMain({ resources: [1] })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.template.spec.containers[name="app"].resources: expected map, got &{[1]}',
    },
    {
      name: 'has no string for an item',
      ...apply(withMain({ env: ['A'] })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.template.spec.containers[name="app"].env: element 0: associative list with keys may not have non-map elements',
    },
    {
      name: 'has no null for an item',
      ...apply(withMain({ ports: [null] })),
      refusal:
        'failed to create typed patch object (/web; apps/v1, Kind=Deployment): .spec.template.spec.containers[name="app"].ports: element 0: associative list with keys may not have a null element',
    },
    {
      name: 'has no managedFields',
      ...apply(withMain({}, { managedFields: [] })),
      refusal: 'metadata.managedFields must be nil',
    },
    {
      name: 'is of the same kind',
      ...apply(configMap({})),
      refusal: 'invalid object type: /v1, Kind=ConfigMap',
    },
  ].map((example) => ({ ...example, stored: deployment() })),
  'kubectl apply': [
    {
      name: 'removes only what it applied before',
      stored: configMap({ a: '1', b: '1', c: '1' }, noted(configMap({ a: '1', b: '1' }))),
      manifest: configMap({ a: '2' }),
      fields: { data: { a: '2', c: '1' } },
    },
    {
      name: 'keeps the items that others added',
      stored: withMain({ env: variables('AXB') }, noted(withMain({ env: variables('AB') }))),
      manifest: withMain({ env: variables('BC') }),
      fields: { [ENV]: variables('XBC') },
    },
    {
      name: 'brings back the deleted items of an item that somebody else has removed',
      stored: deployment(
        { containers: [container('other')] },
        {},
        noted(withMain({ env: variables('DAB'), args: ['a'] })),
      ),
      manifest: withMain({ env: variables('CA') }),
      fields: { [ENV]: [...variables('CA'), { name: 'B' }, { name: 'D' }, undefined] },
      warnings: ['$setElementOrder/env', 'env[2].$patch', 'env[3].$patch'].map(
        (field) => `unknown field "spec.template.spec.containers[0].${field}"`,
      ),
    },
    ...[
      { stored: 'acb', last: 'a', applied: 'abc', result: 'acb' },
      { stored: 'abc', last: 'a', applied: 'acb', result: 'acb' },
      { stored: 'cba', last: 'a', applied: 'acb', result: 'acb' },
      { stored: 'ca', last: 'a', applied: 'abc', result: 'abc' },
      { stored: 'ca', last: 'abc', applied: 'ac', result: 'ac' },
    ].map(({ stored, last, applied, result }) => ({
      name: `turns the finalizers ${stored} into ${result} when it applies ${applied} after ${last}`,
      stored: withFinalizers(stored, noted(withFinalizers(last))),
      manifest: withFinalizers(applied),
      fields: { 'metadata.finalizers': toFinalizers(result) },
    })),
    {
      name: 'clears the defaults of another strategy',
      stored: deployment(),
      manifest: deployment({}, { strategy: { type: 'Recreate' } }),
      fields: { 'spec.strategy': { type: 'Recreate' } },
    },
    {
      name: 'clears the other source of a volume',
      stored: deployment({ volumes: [{ name: 'v' }] }),
      manifest: deployment({ volumes: [{ name: 'v', configMap: { name: 'c' } }] }),
      fields: { 'spec.template.spec.volumes.emptyDir': [undefined] },
    },
    {
      name: 'replaces the lists of a custom resource',
      given: [GADGETS],
      stored: gadget('a'),
      manifest: gadget('b'),
      fields: { tags: ['b'] },
    },
  ],
}
