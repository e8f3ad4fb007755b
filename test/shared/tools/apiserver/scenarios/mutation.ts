import type { JsonObject } from '#shared/json.ts'
import {
  AGAIN,
  adds,
  IDLE,
  IGNORE,
  KITE,
  labels,
  MAP,
  metadata,
  POD,
  patches,
  type Row,
  removes,
  type Scenario,
  selects,
  when,
} from './scenario.ts'

const SIDECAR = {
  patch: [{ op: 'add', path: '/spec/containers/-', value: { name: 'proxy', image: 'proxy:1' } }],
}
const idleAfter = { a: AGAIN, b: IDLE }
const merges = (body: JsonObject): Scenario => ({
  hooks: idleAfter,
  existing: [MAP],
  patch: { type: 'merge', body },
})

export const REINVOCATION: Row[] = [
  [
    'a later change calls an IfNeeded webhook again',
    { hooks: { a: AGAIN, b: labels('b'), v: {} } },
    '201 a b a v',
    'called again after a change by b.hooks.test',
  ],
  [
    'Never is the default',
    { hooks: { a: {}, b: labels('b') } },
    '201 a b',
    'reinvocationPolicy is Never',
  ],
  [
    'its own change does not call a webhook again',
    { hooks: { a: { ...AGAIN, ...labels('a') } } },
    '201 a',
    'has not changed since it ran',
  ],
  [
    'a webhook that was skipped stays skipped',
    { hooks: { a: { ...AGAIN, ...selects('b') }, b: labels('b') } },
    '201 b',
    'only what ran in round 0',
  ],
  [
    'a webhook that no longer matches is left out',
    { hooks: { a: { ...AGAIN, ...selects('b', 'DoesNotExist') }, b: labels('b') } },
    '201 a b',
  ],
  [
    'two webhooks that undo each other get two rounds',
    { hooks: { a: { ...AGAIN, ...labels('x', 'a') }, b: { ...AGAIN, ...labels('x', 'b') } } },
    '201 a b a b',
  ],
  [
    'the token mounted into a sidecar calls its injector again',
    { object: POD, hooks: { a: { ...AGAIN, says: [SIDECAR, {}] } } },
    '201 a a',
    'an in-tree plugin',
  ],
  [
    'an injector that adds its sidecar twice makes the Pod invalid',
    { object: POD, hooks: { a: { ...AGAIN, says: SIDECAR }, v: {} } },
    '422 a a',
    'Duplicate value',
  ],
  [
    'a webhook that failed open is tried again',
    { hooks: { a: { ...AGAIN, ...IGNORE, says: { code: 500 } }, b: labels('b') } },
    '201 a b a',
    'failed-open.mutation.webhook.admission.k8s.io/round_1_index_0',
  ],
  [
    'the condition of a Never webhook can still fail in round 1',
    { hooks: { a: when("object.data.size == 's'"), b: removes('/data') } },
    '403 a b',
    'no such key: data',
  ],
  [
    'the first patch counts even without effect',
    { hooks: idleAfter },
    '201 a b a',
    'is always treated as a change',
  ],
  [
    'the second patch without effect does not count',
    { hooks: { a: { ...AGAIN, ...IDLE }, b: IDLE } },
    '201 a b',
  ],
  ['an empty patch does not count', { hooks: { a: AGAIN, b: patches() } }, '201 a b'],
  ['no idle patch counts on a custom resource', { hooks: idleAfter, object: KITE }, '201 a b'],
  [
    'no idle patch counts on an object that has only a name',
    { hooks: idleAfter, object: { ...MAP, data: {}, metadata: { name: 'it' } } },
    '201 a b',
  ],
  [
    'an idle patch counts on an update that sets a field',
    merges({ data: { size: 'm' } }),
    '200 a b a',
  ],
  ['no idle patch counts on an update that only removes', merges({ data: null }), '200 a b'],
  ['no idle patch counts on an update that changes nothing', merges({}), '200 a b'],
  [
    'removing a default counts although it comes back',
    { hooks: { a: AGAIN, b: removes('/spec/shape') }, object: KITE },
    '201 a b a',
    'defaults undo its patch',
  ],
  [
    'an empty map in a later patch of a built-in object does not count',
    { hooks: { a: { ...AGAIN, ...IDLE }, b: adds('/metadata/annotations', {}) } },
    '201 a b',
  ],
]

const only = (a: JsonObject, object: JsonObject = MAP): Scenario => ({
  hooks: { a, v: {} },
  object,
})

export const PATCHES: Row[] = [
  [
    'stringData becomes data only after the last mutating webhook',
    {
      object: { apiVersion: 'v1', kind: 'Secret', metadata },
      hooks: { a: { ...AGAIN, ...adds('/stringData', { k: 'v' }) }, b: {}, v: {} },
    },
    '201 a b v',
    '"data":{"k":"dg=="}',
  ],
  [
    'Ignore does not forgive a patch that does not apply',
    only({ ...IGNORE, ...removes('/data/none') }),
    '500 a',
    'failurePolicy does not apply',
  ],
  [
    'Ignore forgives a patch that is no list',
    only({ ...IGNORE, says: { patch: {} } }),
    '201 a v',
    'undecodable patch',
  ],
  ['an operation has to be an object', only(patches(7)), '500 a', 'jsonpatch.Operation'],
  [
    'a value of the wrong type is an internal error',
    only(adds('/data/size', 7)),
    '500 a',
    'cannot unmarshal number',
  ],
  [
    'an emptied map is gone for the next webhook',
    { hooks: { a: removes('/metadata/labels/tier'), b: labels('b') } },
    '500 a b',
    'doc is missing path',
  ],
  [
    'a custom resource keeps an emptied map',
    { hooks: { a: removes('/metadata/labels/tier'), b: labels('b') }, object: KITE },
    '201 a b',
  ],
  [
    'a custom resource is pruned only when it is stored',
    only(adds('/stray', 1), KITE),
    '201 a v',
    'pruned',
  ],
  [
    'a label that is a number costs a custom resource all labels',
    only(adds('/metadata/labels/n', 1), KITE),
    '201 a v',
    'pruned',
  ],
  [
    'a webhook may rename a new object',
    only(adds('/metadata/name', 'renamed')),
    '201 a v',
    'renamed',
  ],
  [
    'a webhook may not move an object',
    only(adds('/metadata/namespace', 'default')),
    '400 a',
    'does not match the namespace',
  ],
  [
    'an object without metadata has no name',
    only(removes('/metadata')),
    '422 a',
    'name or generateName is required',
  ],
  ['the uid that a webhook sets is replaced', only(adds('/metadata/uid', 'mine')), '201 a v'],
  [
    'a resourceVersion is refused by storage',
    only(adds('/metadata/resourceVersion', '5')),
    '500 a v',
    'should not be set',
  ],
  [
    'another kind cannot be converted back',
    only(adds('/kind', 'Service')),
    '500 a',
    'unknown conversion',
  ],
  ['an unknown kind cannot be decoded', only(adds('/kind', 'Kite')), '500 a', 'is registered'],
  [
    'the whole object may be replaced',
    only(patches({ op: 'replace', path: '', value: { metadata } })),
    '201 a v',
  ],
  [
    'a DELETE has nothing to patch',
    { hooks: { a: { ...IGNORE, ...IDLE } }, existing: [MAP], operation: 'DELETE' },
    '500 a',
    'attempted to modify',
  ],
  [
    'a webhook may not rename a stored object',
    { ...merges({}), hooks: { a: adds('/metadata/name', 'renamed') } },
    '422 a',
    'immutable',
  ],
  [
    'the last of two equal keys counts',
    only({ says: { patch: '[{"op":"remove","op":"add","path":"/data/k","value":"<&>"}]' } }),
    '201 a v',
    '\\\\u003c',
  ],
]
