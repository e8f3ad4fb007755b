import {
  AGAIN,
  applies,
  appliesLabel,
  computes,
  IDLE,
  IGNORE,
  KITE,
  labels,
  POD,
  type Row,
  selects,
  when,
} from './scenario.ts'

const hooks = { a: AGAIN, b: IDLE, v: {} }
const APPENDS = computes("op: 'add', path: '/data/size', value: object.data.size + '+'")
const MISSES = computes("op: 'remove', path: '/none'")
const containers = (fields: string) =>
  applies(`Object{spec: Object.spec{containers: [Object.spec.containers{${fields}}]}}`)

export const POLICIES: Row[] = [
  [
    'a policy runs before the webhooks',
    { policy: appliesLabel('p'), hooks: { a: selects('p') } },
    '201 a',
  ],
  [
    "after a policy's patch, an idle one of a webhook does not count",
    { policy: APPENDS, hooks },
    '201 a b v',
    '"size":"s+"',
  ],
  [
    'after a policy whose test failed, an idle patch still counts',
    { policy: computes("op: 'test', path: '/kind', value: 'Other'"), hooks },
    '201 a b a v',
  ],
  [
    'an IfNeeded policy always runs twice, and wakes webhooks',
    { policy: { ...APPENDS, ...AGAIN }, hooks },
    '201 a b a v',
    '"size":"s++"',
  ],
  [
    'a policy that was skipped stays skipped',
    {
      policy: { ...APPENDS, ...AGAIN, ...when('has(object.metadata.labels.a)') },
      hooks: { a: labels('a') },
    },
    '201 a',
    'only what ran in round 0',
  ],
  [
    "a policy's patch that does not apply is a denial",
    { policy: MISSES, hooks },
    '403',
    'JSON Patch',
  ],
  [
    "Ignore forgives a policy's patch that does not apply",
    { policy: { ...MISSES, ...IGNORE }, hooks },
    '201 a b a v',
  ],
  [
    'Ignore does not forgive an unknown field',
    { policy: { ...computes("op: 'add', path: '/stray', value: 1"), ...IGNORE }, hooks },
    '500',
    'unknown field',
  ],
  [
    'a container that a policy adds gets its token in round 1',
    { policy: containers("name: 'proxy', image: 'proxy:1'"), object: POD, hooks },
    '201 a b a v',
  ],
  [
    'a policy may not apply an atomic list',
    { policy: containers("name: 'app', args: ['a']"), object: POD, hooks },
    '403',
    'atomic',
  ],
  [
    'a policy applies to a custom resource',
    { policy: applies("Object{spec: Object.spec{shape: 'box'}}"), object: KITE, hooks },
    '201 a b v',
    '"shape":"box"',
  ],
]
