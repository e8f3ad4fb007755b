import type { JsonObject } from '#shared/json.ts'
import {
  AGAIN,
  covers,
  IDLE,
  IGNORE,
  KITE,
  labels,
  MAP,
  metadata,
  POD,
  type Row,
  type Scenario,
  selects,
  when,
} from './scenario.ts'

const V2 = covers({ apiGroups: ['toys.test'], apiVersions: ['v2'] })

export const MATCHING: Row[] = [
  [
    'a rule has to name the operation',
    { hooks: { a: covers({ operations: ['UPDATE'], scope: 'Namespaced' }) } },
    '201',
    'rule 0 has operations',
  ],
  [
    'a rule has to fit the scope',
    { hooks: { a: covers({ resources: ['configmaps'], scope: 'Cluster' }) } },
    '201',
    'rule 0 has scope',
  ],
  [
    'a webhook without rules is never called',
    { hooks: { a: { rules: [] } } },
    '201',
    'no rule covers CREATE configmaps',
  ],
  [
    'a rule for all subresources covers the resource too',
    { hooks: { a: covers({ resources: ['configmaps/*'] }) } },
    '201 a',
  ],
  [
    'another version is converted to and back',
    { hooks: { a: { ...V2, ...labels('a') }, v: V2 }, object: KITE },
    '201 a v',
    'matched as v2',
  ],
  [
    'Exact does not convert',
    { hooks: { a: { ...V2, matchPolicy: 'Exact' } }, object: KITE },
    '201',
    'matchPolicy is Exact',
  ],
  [
    'a namespaceSelector names the label that is missing',
    { hooks: { a: { namespaceSelector: selects('mesh').objectSelector } } },
    '201',
    'namespaceSelector needs a label mesh',
  ],
  [
    'an objectSelector sees earlier patches',
    { hooks: { a: labels('a'), b: selects('a') } },
    '201 a b',
  ],
  [
    'an objectSelector sees the old object too',
    {
      hooks: { a: selects('tier') },
      existing: [MAP],
      patch: { type: 'merge', body: { metadata: { labels: null } } },
    },
    '200 a',
  ],
  [
    'a false condition outranks a failed one',
    { hooks: { a: when('object.none == 1', 'false') } },
    '201',
    'match condition c1 is false',
  ],
  [
    'a failed condition refuses before any validating call',
    { hooks: { v: {}, v2: when('object.none == 1') } },
    '403',
    'no such key: none',
  ],
  [
    'a failed condition under Ignore skips the webhook',
    { hooks: { a: { ...IGNORE, ...when('object.none == 1') } } },
    '201',
    'not called',
  ],
]

const hooks = { a: {}, v: {} }
const named = (fields: JsonObject, object: JsonObject = MAP) => ({
  ...object,
  metadata: { ...metadata, ...fields },
})
const put = (object: JsonObject): Scenario => ({
  hooks,
  existing: [MAP],
  operation: 'UPDATE',
  object,
})
const deletes = (object: JsonObject, options = {}): Scenario => ({
  hooks,
  existing: [object],
  operation: 'DELETE',
  options,
})
const RUNNING = { ...POD, spec: { ...POD.spec, nodeName: 'node' } }
const template = { metadata: { labels: metadata.labels }, spec: POD.spec }
const DEPLOYMENT = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata,
  spec: { selector: { matchLabels: metadata.labels }, template },
}
const EVICTION = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'it' } }
const idle = { a: AGAIN, b: IDLE, v: {} }

export const VERBS: Row[] = [
  [
    'a name is generated between the phases',
    { hooks, object: named({ name: '', generateName: 'it-' }) },
    '201 a v',
    '"name":"it-',
  ],
  [
    'a name that is taken is found out last',
    { hooks, existing: [MAP] },
    '409 a v',
    'already exists',
  ],
  [
    'a dry run is told to the webhooks',
    { hooks, dryRun: true, options: { fieldManager: 'me' } },
    '201 a v',
    '"dryRun":["All"]',
  ],
  [
    'strict decoding comes before admission',
    { hooks, object: { ...MAP, date: {} }, options: { fieldValidation: 'Strict' } },
    '400',
    'unknown field',
  ],
  [
    'an empty list does not survive storage',
    {
      hooks,
      object: { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'Role', metadata, rules: [] },
    },
    '201 a v',
    '"rules":null',
  ],
  [
    'an object that storage cannot take is validated twice',
    { hooks, object: { ...KITE, spec: { cloth: 'x'.repeat(1_700_000) } } },
    '500 a v v',
    'request is too large',
  ],
  ['a PUT gets the system fields between the phases', put({ ...MAP, data: {} }), '200 a v'],
  [
    'a PUT has to name the object of its URL',
    put(named({ name: 'other' })),
    '400',
    'name on the URL',
  ],
  [
    'a stale PUT is mutated but not validated',
    put(named({ resourceVersion: '2' })),
    '409 a',
    'has been modified',
  ],
  ['a PUT needs an object to replace', { ...put(MAP), existing: [] }, '404'],
  [
    'a PUT creates a Lease',
    { ...put({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata }), existing: [] },
    '201 a v',
    'CreateOptions',
  ],
  [
    'an apply creates what is missing',
    { hooks: idle, patch: { type: 'apply', body: MAP }, options: { fieldManager: 'me' } },
    '201 a b a v',
    'CreateOptions',
  ],
  [
    'a JSON patch that does not apply reaches no webhook',
    { hooks, existing: [MAP], patch: { type: 'json', body: [{ op: 'remove', path: '/none' }] } },
    '422',
    'nonexistent key',
  ],
  [
    'a custom resource takes no strategic patch',
    { hooks, existing: [KITE], patch: { type: 'strategic', body: {} } },
    '415',
  ],
  [
    'a concurrent change starts admission over',
    {
      hooks: { a: {}, v: { says: [{ touch: { data: { other: '1' } } }, {}] } },
      existing: [MAP],
      patch: { type: 'merge', body: { data: { size: 'm' } } },
    },
    '200 a v a v',
    'starts over',
  ],
  [
    'scaling shows a Scale',
    {
      hooks: idle,
      existing: [DEPLOYMENT],
      subresource: 'scale',
      patch: { type: 'merge', body: { spec: { replicas: 4 } } },
    },
    '200 a b a v',
    '"kind":"Scale"',
  ],
  [
    'a status update shows the whole object',
    {
      hooks: idle,
      existing: [DEPLOYMENT],
      subresource: 'status',
      patch: { type: 'merge', body: { status: { replicas: 4 } } },
    },
    '200 a b a v',
  ],
  [
    'an eviction is a CREATE and no DELETE',
    { hooks: idle, existing: [RUNNING], subresource: 'eviction', object: EVICTION },
    '201 a b v',
  ],
  ['the options of a DELETE have types', deletes(RUNNING, { gracePeriodSeconds: 'soon' }), '500'],
  ['a propagation policy is one of three', deletes(MAP, { propagationPolicy: 'orphan' }), '422'],
  ['a DELETE passes both phases', deletes(MAP), '200 a v', 'DeleteOptions'],
  [
    'a finalizer keeps a deleted object',
    deletes(MAP, { propagationPolicy: 'Orphan' }),
    '200 a v',
    '"finalizers":["orphan"]',
  ],
  [
    'a running Pod gets its grace period',
    deletes(RUNNING),
    '200 a v',
    '"deletionGracePeriodSeconds":30',
  ],
  [
    'a dry run deletes an unscheduled Pod in one pass',
    { ...deletes(POD), dryRun: true },
    '200 a v',
  ],
  [
    'a failed precondition reaches no webhook',
    deletes(MAP, { preconditions: { uid: 'other' } }),
    '409',
  ],
  [
    'a collection is deleted object by object',
    { ...deletes(MAP), name: '', existing: [MAP, named({ name: 'other' })] },
    '200 a v a v',
  ],
  ['a read reaches no webhook', { hooks, existing: [MAP], operation: 'GET' }, '200'],
]
