import type { JsonObject, JsonValue } from '#shared/json.ts'
import { container, deployment, type Examples, manifest, merge, strategic } from '../examples.ts'

export const ENV = 'spec.template.spec.containers.env'
export const variables = (names: string) => [...names].map((name) => ({ name }))
export const withMain = (fields: JsonObject, metadata: JsonObject = {}) =>
  deployment({ containers: [container('app', fields)] }, {}, metadata)
export const configMap = (data: JsonValue, metadata: JsonObject = {}) =>
  manifest('v1 ConfigMap', 'c', { data }, metadata)

const DATA = configMap({ a: '1', b: '2' }, { finalizers: ['a.test/a', 'a.test/b'] })
const ORDER = '$setElementOrder/env'

/** A patch of a container that has the variables A, B and C. */
const ofMain = (fields: JsonObject) => ({
  stored: withMain({ env: variables('ABC'), args: ['a'] }),
  patch: strategic({ spec: { template: { spec: { containers: [{ name: 'app', ...fields }] } } } }),
})

export const PATCH_EXAMPLES: Examples = {
  'a JSON merge patch': [
    {
      name: 'sets and removes members, and replaces lists',
      stored: DATA,
      patch: merge({
        data: { a: null, c: '3' },
        metadata: { finalizers: ['a.test/c'], labels: { x: null, y: '1' } },
      }),
      fields: {
        data: { b: '2', c: '3' },
        'metadata.finalizers': ['a.test/c'],
        'metadata.labels': { y: '1' },
      },
    },
  ],
  'a strategic merge patch': [
    {
      name: 'puts a new item first',
      ...ofMain({ env: variables('D') }),
      fields: { [ENV]: variables('DABC') },
    },
    {
      name: 'changes an item in its place',
      ...ofMain({ env: [{ name: 'B', value: '1' }] }),
      fields: { [`${ENV}.value`]: [undefined, '1', undefined] },
    },
    {
      name: 'imposes its own order',
      ...ofMain({ env: variables('CA') }),
      fields: { [ENV]: variables('BCA') },
    },
    {
      name: 'follows $setElementOrder',
      ...ofMain({ env: variables('D'), [ORDER]: variables('ADB') }),
      fields: { [ENV]: variables('ADBC') },
    },
    {
      name: 'puts the successor of a deleted item last',
      ...ofMain({ env: [{ name: 'D' }, { name: 'A', $patch: 'delete' }], [ORDER]: variables('D') }),
      fields: { [ENV]: variables('BCD') },
    },
    {
      name: 'replaces a list on request',
      ...ofMain({ env: [{ name: 'D' }, { $patch: 'replace' }] }),
      fields: { [ENV]: variables('D') },
    },
    {
      name: 'replaces a list without a merge key',
      ...ofMain({ args: ['b'] }),
      fields: { 'spec.template.spec.containers.args': ['b'] },
    },
    {
      name: 'replaces a map on request',
      stored: DATA,
      patch: strategic({ data: { $patch: 'replace', c: '3' } }),
      fields: { data: { c: '3' } },
    },
    {
      name: 'empties a map on request',
      stored: DATA,
      patch: strategic({ data: { $patch: 'delete' } }),
      fields: { data: undefined },
    },
    {
      name: 'drops nulls and directives where nothing is stored',
      stored: DATA,
      patch: strategic({
        metadata: { labels: { a: null }, annotations: { $patch: 'replace', a: '1' } },
      }),
      fields: { 'metadata.labels': undefined, 'metadata.annotations': undefined },
    },
    {
      name: 'adds to and deletes from a list of strings',
      stored: DATA,
      patch: strategic({
        metadata: { finalizers: ['a.test/c'], '$deleteFromPrimitiveList/finalizers': ['a.test/a'] },
      }),
      fields: { 'metadata.finalizers': ['a.test/c', 'a.test/b'] },
    },
    {
      name: 'keeps only $retainKeys',
      stored: deployment(),
      patch: strategic({ spec: { strategy: { $retainKeys: ['type'], type: 'Recreate' } } }),
      fields: { 'spec.strategy': { type: 'Recreate' } },
    },
    {
      name: 'replaces the selector of a disruption budget',
      stored: manifest('policy/v1 PodDisruptionBudget', 'b', {
        spec: { selector: { matchLabels: { a: '1' } } },
      }),
      patch: strategic({ spec: { selector: { matchLabels: { b: '1' } } } }),
      fields: { 'spec.selector.matchLabels': { b: '1' } },
    },
    {
      name: 'needs the merge key',
      ...ofMain({ env: [{ value: '1' }] }),
      refusal: 'map: map[value:1] does not contain declared merge key: name',
    },
    {
      name: 'needs items of one type',
      ...ofMain({ env: ['D'] }),
      refusal: 'list element types are not identical: [[map[name:A] map[name:B] map[name:C]] [D]]',
    },
    {
      name: 'knows no other directive',
      stored: DATA,
      patch: strategic({ data: { $patch: 'drop' } }),
      refusal: 'unknown patch type: drop in map: map[$patch:drop]',
    },
    {
      name: 'cannot ask for a merge',
      ...ofMain({ env: [{ $patch: 'merge' }] }),
      refusal: 'merging lists cannot yet be specified in the patch',
    },
    {
      name: 'has to retain what it sets',
      stored: DATA,
      patch: strategic({ data: { $retainKeys: ['a'], c: '3' } }),
      refusal: 'invalid patch format of retainKeys',
    },
    {
      name: 'has to agree with its order',
      ...ofMain({ env: variables('AB'), [ORDER]: variables('BA') }),
      refusal:
        "The order in patch list:\n[map[name:A] map[name:B]]\n doesn't match $setElementOrder list:\n[map[name:B] map[name:A]]\n",
    },
    {
      name: 'needs a list as the order',
      ...ofMain({ [ORDER]: 'A' }),
      refusal: 'expected a []interface {}, but received a string',
    },
  ],
}
