import type { Request } from './kyverno.ts'
import { toWorkload } from './objects.ts'
import { matching } from './policies.ts'
import { CEL_NO_LATEST, cel, deny, NO_LATEST, pods, type Row, template, toTable } from './table.ts'

const MARKED = { labels: { app: 'web', size: '2' }, annotations: { 'example.com/team': 'blue' } }
/** The CLI also checks ReplicaSets, which Kyverno's default filters skip in a cluster. */
const CONTROLLERS = [
  'Deployment',
  'CronJob',
  'Job',
  'StatefulSet',
  'DaemonSet',
  'ReplicationController',
]

const CREATED: Request[] = [
  toWorkload('Pod', 'good', template('1', MARKED)),
  toWorkload('Pod', 'web-1', template('latest', MARKED)),
  toWorkload('Pod', 'bare', template('latest')),
  toWorkload('Pod', 'db', template('latest', { labels: { app: 'db', size: '9' } }), 'lab'),
  toWorkload('Deployment', 'web-2', template('latest', MARKED), 'lab'),
  toWorkload('CronJob', 'good-job', template('1', MARKED)),
  toWorkload('Pod', 'system', template('latest', MARKED), 'kube-system'),
  ...CONTROLLERS.map((kind) => toWorkload(kind, kind.toLowerCase(), template('latest'))),
  { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings', namespace: 'shop' } },
].map((object) => ({ object }))

const autogen = (controllers: string) => ({
  metadata: { annotations: { 'pod-policies.kyverno.io/autogen-controllers': controllers } },
})
const overriding = (failureAction: string, action: string, where: object) => ({
  validate: { ...NO_LATEST, failureAction, failureActionOverrides: [{ action, ...where }] },
})
const IGNORE = { spec: { failurePolicy: 'Ignore' } }
const IS_WEB = deny('request.object.metadata.labels.app', 'Equals', 'web')
const HAS_APP = { pattern: { metadata: { labels: { app: '?*' } } } }
const PROD = { matchLabels: { tier: 'prod' } }

const ROWS: Row[] = [
  ['Pods and all their controllers', {}],
  ['names', { match: pods({ names: ['web-?', 'db'] }) }],
  ['one name', { match: pods({ name: 'b*' }) }],
  ['namespaces', { match: pods({ namespaces: ['la?', 'kube-*'] }) }],
  ['a selector', { match: pods({ selector: { matchLabels: { app: 'web' } } }) }],
  ['a selector with a wildcard', { match: pods({ selector: { matchLabels: { app: 'd*' } } }) }],
  [
    'a selector with expressions',
    {
      match: pods({
        selector: { matchExpressions: [{ key: 'app', operator: 'NotIn', values: ['web'] }] },
      }),
    },
  ],
  ['a namespace selector', { match: pods({ namespaceSelector: PROD }) }],
  ['annotations', { match: pods({ annotations: { 'example.com/*': 'b*' } }) }],
  [
    'resources without any or all',
    { match: { resources: { kinds: ['Pod'], namespaces: ['lab'] } } },
  ],
  [
    'any of two',
    { match: { any: [...pods({ namespaces: ['lab'] }).any, ...pods({ names: ['bare'] }).any] } },
  ],
  [
    'all of two',
    { match: { all: [...pods({ namespaces: ['shop'] }).any, ...pods({ names: ['*b*'] }).any] } },
  ],
  [
    'several kinds',
    { match: matching({ kinds: ['Pod', 'apps/v1/Deployment', 'ConfigMap'] }), validate: HAS_APP },
  ],
  ['an excluded namespace', { exclude: matching({ namespaces: ['kube-system', 'lab'] }) }],
  ['excluded Pods of a namespace', { exclude: pods({ namespaces: ['lab'] }) }],
  ['an excluded name', { exclude: matching({ names: ['web-*'] }) }],
  ['an excluded selector', { exclude: matching({ selector: { matchLabels: { app: 'web' } } }) }],
  ['an excluded namespace selector', { exclude: matching({ namespaceSelector: PROD }) }],
  ['excluded annotations', { exclude: matching({ annotations: { 'example.com/team': 'blue' } }) }],
  [
    'an exclusion of all of two',
    {
      exclude: {
        all: [{ resources: { namespaces: ['shop'] } }, { resources: { names: ['web-*'] } }],
      },
    },
  ],
  ['no autogen', {}, autogen('none')],
  ['autogen for two controllers', {}, autogen('Deployment,Job')],
  ['autogen for CronJobs too', {}, autogen('StatefulSet,CronJob')],
  ['the labels of a template', { validate: HAS_APP }],
  ['the namespace of a request', { validate: deny('request.namespace', 'Equals', 'lab') }],
  ['a namespaced Policy', {}, { metadata: { namespace: 'lab' } }],
  ['Audit', {}, { spec: { validationFailureAction: 'Audit' } }],
  [
    "a rule's own action",
    { validate: { ...NO_LATEST, failureAction: 'Enforce' } },
    { spec: { validationFailureAction: 'Audit' } },
  ],
  ['Audit in some namespaces', overriding('Enforce', 'Audit', { namespaces: ['la*'] })],
  [
    'Enforce by the labels of namespaces',
    overriding('Audit', 'Enforce', { namespaceSelector: PROD }),
  ],
  [
    "a policy's overrides",
    {},
    { spec: { validationFailureActionOverrides: [{ action: 'Audit', namespaces: ['shop'] }] } },
  ],
  ['an exception for Pods', {}, { exception: { match: pods({ namespaces: ['lab'] }) } }],
  [
    'an exception that lacks the autogen rule',
    {},
    { exception: { match: matching({ kinds: ['Pod', 'Deployment'], names: ['web-*'] }) } },
  ],
  [
    'an exception for controllers',
    {},
    {
      exception: {
        ruleNames: ['check', 'autogen-check'],
        match: matching({ kinds: ['Pod', 'Deployment', 'CronJob'], namespaces: ['shop'] }),
      },
    },
  ],
  [
    'an exception for every rule',
    {},
    { exception: { ruleNames: ['*'], match: matching({ kinds: ['CronJob', 'Job'] }) } },
  ],
  [
    'an exception with conditions',
    {},
    {
      exception: {
        match: pods(),
        ...deny("request.object.metadata.labels.app || ''", 'Equals', 'db').deny,
      },
    },
  ],
  ['an error', { validate: IS_WEB }],
  ['an ignored error in a condition', { validate: IS_WEB }, IGNORE],
  ['an ignored error in a precondition', { preconditions: IS_WEB.deny.conditions }, IGNORE],
  ['a pattern whose errors are ignored', { validate: HAS_APP }, IGNORE],
  ['CEL', { validate: CEL_NO_LATEST }],
  [
    'CEL with variables',
    {
      validate: cel("variables.app == 'web'", {
        variables: [{ name: 'app', expression: "object.metadata.?labels.?app.orValue('')" }],
      }),
    },
  ],
  [
    'CEL with preconditions',
    {
      celPreconditions: [{ name: 'labelled', expression: 'has(object.metadata.labels)' }],
      validate: CEL_NO_LATEST,
    },
  ],
  ['CEL that fails with an error', { validate: cel("object.metadata.labels.app == 'web'") }],
]

const ROBOT = { username: 'system:serviceaccount:ci:robot', groups: ['system:serviceaccounts'] }
const ADMIN = { username: 'alice', groups: ['admins', 'system:authenticated'] }
const SUBJECTS = [
  { kind: 'User', name: 'ali*' },
  { kind: 'Group', name: 'admins' },
  { kind: 'ServiceAccount', name: 'robot', namespace: 'ci' },
]

/** The second entry of each `match` keeps the policy in Kyverno's report for every user. */
const BY_USER: Row[] = [
  ...SUBJECTS.flatMap((subject): Row[] => [
    [
      `a matched ${subject.kind}`,
      {
        match: {
          any: [...pods({}, { subjects: [subject] }).any, ...pods({ namespaces: ['lab'] }).any],
        },
      },
    ],
    [
      `an excluded ${subject.kind}`,
      { exclude: matching({ namespaces: ['shop'] }, { subjects: [subject] }) },
    ],
  ]),
  [
    'the name of the user',
    {
      preconditions: {
        any: [
          ...deny('request.userInfo.username', 'Equals', 'system:*').deny.conditions.all,
          ...deny('request.namespace', 'Equals', 'lab').deny.conditions.all,
        ],
      },
    },
  ],
]

export const CREATIONS = toTable(ROWS, CREATED)
export const AS_ROBOT = toTable(BY_USER, CREATED.slice(0, 5), ROBOT)
export const AS_ADMIN = toTable(BY_USER, CREATED.slice(0, 5), ADMIN)
