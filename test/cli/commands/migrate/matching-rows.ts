import type { Workload } from './world.ts'

const image = 'reg.example/shop/api:1'
const pods = (more: object) => ({ resources: { kinds: ['Pod'], ...more } })
const label = (name: string) => `{{ request.object.metadata.labels."${name}" || '' }}`

/** Which workloads a Kyverno rule is about. */
export interface MatchingRow {
  name: string
  references?: string[]
  rule?: object
  metadata?: object
  matched: Workload[]
  unmatched: Workload[]
}

export const MATCHING_ROWS: MatchingRow[] = [
  {
    name: '* crosses slashes, and ? is one character',
    references: ['reg.example/shop/*', 'reg.example/v?:*'],
    matched: [{ image: 'reg.example/shop/a/b:1' }, { image: 'reg.example/v1' }],
    unmatched: [{ image: 'reg.example/shops/a:1' }, { image: 'reg.example/v12:1' }],
  },
  {
    name: 'braces are no alternatives, and an image without a host is on docker.io',
    references: ['reg.example/{app,b}:*', 'docker.io/nginx:*'],
    matched: [{ image: 'nginx' }],
    unmatched: [{ image: 'reg.example/app:1' }],
  },
  {
    name: 'a rule about Pods is also about their controllers',
    rule: { exclude: { any: [{ resources: { namespaces: ['kube-*'] } }] } },
    matched: [{ image }, { image, kind: 'Deployment' }, { image, kind: 'CronJob' }],
    unmatched: [{ image, namespace: 'kube-system', kind: 'Deployment' }],
  },
  {
    name: 'the annotation of autogen picks the controllers',
    metadata: { annotations: { 'pod-policies.kyverno.io/autogen-controllers': 'Deployment' } },
    matched: [{ image }, { image, kind: 'Deployment' }],
    unmatched: [{ image, kind: 'CronJob' }],
  },
  {
    name: 'a selector has wildcards and turns autogen off',
    rule: { match: pods({ selector: { matchLabels: { app: 'web-*' } } }) },
    matched: [{ image, labels: { app: 'web-1' } }],
    unmatched: [
      { image },
      { image, labels: { app: 'db' } },
      { image, kind: 'Deployment', labels: { app: 'web-1' } },
    ],
  },
  {
    name: 'one filter of any is enough',
    rule: {
      match: { any: [pods({ names: ['api-*'] }), pods({ annotations: { 'a.io/*': 'x' } })] },
    },
    matched: [
      { image, name: 'api-1' },
      { image, annotations: { 'a.io/check': 'x' } },
    ],
    unmatched: [{ image, annotations: { 'a.io/check': 'z' } }],
  },
  {
    name: 'exclude with all needs every filter',
    rule: {
      exclude: {
        all: [
          { resources: { namespaces: ['lab'] } },
          { resources: { selector: { matchExpressions: [{ key: 'trial', operator: 'Exists' }] } } },
        ],
      },
    },
    matched: [
      { image, namespace: 'lab' },
      { image, labels: { trial: 'x' } },
    ],
    unmatched: [{ image, namespace: 'lab', labels: { trial: '' } }],
  },
  {
    name: 'an empty exclude excludes nothing',
    rule: { exclude: { resources: {} } },
    matched: [{ image }],
    unmatched: [],
  },
  {
    name: 'a namespace selector selects',
    rule: { match: pods({ namespaceSelector: { matchLabels: { tier: 'prod' } } }) },
    matched: [{ image }],
    unmatched: [{ image, namespace: 'lab' }],
  },
  {
    name: 'a namespace selector excludes',
    rule: { exclude: { resources: { namespaceSelector: { matchLabels: { tier: 'prod' } } } } },
    matched: [
      { image, namespace: 'lab' },
      { image, namespace: 'kube-system' },
    ],
    unmatched: [{ image }],
  },
  {
    name: 'autogen turns a filter for Deployments into one for CronJobs too',
    rule: {
      match: { any: [{ resources: { kinds: ['Deployment'] } }, pods({ namespaces: ['lab'] })] },
    },
    matched: [{ image, kind: 'CronJob' }],
    unmatched: [{ image }],
  },
  {
    name: 'kinds may have a group and a version',
    rule: { match: { resources: { kinds: ['apps/v1/Deployment'] } } },
    matched: [{ image, kind: 'Deployment' }],
    unmatched: [{ image }],
  },
  {
    name: "preconditions read the labels of a controller's template",
    rule: {
      preconditions: {
        all: [{ key: label('a.io/skip'), operator: 'NotEquals', value: 'ok' }],
        any: [{ key: '{{request.namespace}}', operator: 'AnyIn', value: ['shop'] }],
      },
    },
    matched: [{ image }, { image, kind: 'CronJob' }],
    unmatched: [
      { image, namespace: 'lab' },
      { image, labels: { 'a.io/skip': 'ok' } },
      { image, kind: 'CronJob', labels: { 'a.io/skip': 'ok' } },
    ],
  },
]
