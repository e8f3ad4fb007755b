import * as fc from 'fast-check'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import type { Asked } from './api-server.ts'

const NOT_SYSTEM = {
  matchExpressions: [
    { key: 'kubernetes.io/metadata.name', operator: 'NotIn' as const, values: ['kube-system'] },
  ],
}
export const BASE = 'https://admission.example.com/v1/prod/token'
export const options: fc.Arbitrary<WebhookOptions> = fc.record({
  target: fc.constant({ kind: 'url' as const, base: BASE }),
  namespaceSelector: fc.constant(NOT_SYSTEM),
  baseName: fc.constantFrom('countersign.dev', 'kyverno.svc'),
  excludeBootstrap: fc.boolean(),
})

const THINGS = [
  { group: '', version: 'v1', resource: 'pods', kind: 'Pod' },
  { group: '', version: 'v1', resource: 'pods', kind: 'Pod', subResource: 'ephemeralcontainers' },
  { group: 'apps', version: 'v1', resource: 'deployments', kind: 'Deployment' },
  { group: 'apps', version: 'v1', resource: 'replicasets', kind: 'ReplicaSet' },
  { group: 'batch', version: 'v1', resource: 'cronjobs', kind: 'CronJob' },
  { group: 'batch', version: 'v1', resource: 'jobs', kind: 'Job' },
  { group: 'example.com', version: 'v1', resource: 'widgets', kind: 'Widget' },
  { group: 'example.com', version: 'v2', resource: 'widgets', kind: 'Widget' },
  { group: '', version: 'v1', resource: 'events', kind: 'Event' },
  { group: 'events.k8s.io', version: 'v1', resource: 'events', kind: 'Event' },
  { group: '', version: 'v1', resource: 'namespaces', kind: 'Namespace' },
  { group: '', version: 'v1', resource: 'nodes', kind: 'Node', isCluster: true },
]

export const FORMS = THINGS.filter(
  ({ resource }) => resource === 'widgets' || resource === 'events',
)

export const askedOf = (things: typeof THINGS): fc.Arbitrary<Asked> =>
  fc
    .record({
      thing: fc.constantFrom(...things),
      operation: fc.constantFrom('CREATE' as const, 'UPDATE' as const, 'DELETE' as const),
      namespace: fc.constantFrom('team-a', 'team-b', 'kube-system'),
      labels: fc.constantFrom({}, { tier: 'gold' }, { tier: 'lead', app: 'shop' }),
      user: fc.constantFrom('jane', 'bot'),
    })
    .map(({ thing: { isCluster, subResource = '', ...thing }, namespace, labels, ...rest }) => ({
      ...thing,
      ...rest,
      subResource,
      // Whoever needs none of these keys must not find them undefined.
      labels: labels as Record<string, string>,
      namespace: isCluster ? '' : namespace,
    }))
export const asked = askedOf(THINGS)

const NO_SCOPE = {
  requiredKeys: ['apiGroups', 'apiVersions', 'operations', 'resources'] as (
    | 'apiGroups'
    | 'apiVersions'
    | 'operations'
    | 'resources'
  )[],
}
const operations = fc.constantFrom(['CREATE'], ['UPDATE', 'CREATE'], ['*'], ['DELETE', 'CREATE'])
const scope = fc.constantFrom('*', 'Namespaced', 'Cluster')
const wideRule = fc.record(
  {
    apiGroups: fc.constantFrom([''], ['apps'], ['*'], ['', 'batch'], ['example.com']),
    apiVersions: fc.constantFrom(['v1'], ['*'], ['v2'], ['v1', 'v2']),
    operations,
    resources: fc.constantFrom(
      ['pods'],
      ['pods', 'pods/ephemeralcontainers'],
      ['*'],
      ['*/*'],
      ['deployments', 'cronjobs'],
      ['namespaces'],
      ['nodes', 'namespaces'],
    ),
    scope,
  },
  NO_SCOPE,
)
/** Rules for resources that are served in two versions or groups. */
const formRule = fc.record(
  {
    apiGroups: fc.constantFrom(['example.com'], ['*'], [''], ['events.k8s.io']),
    apiVersions: fc.constantFrom(['v1'], ['v2'], ['*']),
    operations,
    resources: fc.constantFrom(['widgets'], ['events'], ['*']),
    scope,
  },
  NO_SCOPE,
)
const rule = fc.oneof(wideRule, formRule)
const podRule = fc.record({
  apiGroups: fc.constant(['']),
  apiVersions: fc.constant(['v1']),
  operations: fc.constantFrom(['CREATE'], ['CREATE', 'UPDATE'], ['*'], ['DELETE', 'CREATE']),
  resources: fc.constant(['pods']),
})
const selector = fc.constantFrom(
  {},
  { matchLabels: { tier: 'gold' } },
  { matchExpressions: [{ key: 'app', operator: 'Exists' }] },
  { matchExpressions: [{ key: 'tier', operator: 'NotIn', values: ['gold'] }] },
)
const nameSelector = fc.constantFrom(
  {},
  { matchLabels: { tier: 'gold' } },
  { matchLabels: { 'kubernetes.io/metadata.name': 'team-a' } },
)
const condition = fc.record({
  name: fc.constantFrom('a', 'b', 'c', 'cronjobs-a', 'exclude-bootstrap-resources', 'x'.repeat(60)),
  expression: fc.constantFrom(
    'true',
    "request.userInfo.username != 'bot'",
    "request.operation == 'DELETE' || object.metadata.?labels.?tier.orValue('') != 'lead'",
    // An error on whatever has no labels, and on DELETE.
    "object.metadata.labels.tier == 'gold'",
    "request.kind.kind != 'Deployment'",
    "request.resource.version == 'v1'",
    "request.resource.group != 'example.com' || request.resource.version != 'v2'",
    "namespaceObject == null || namespaceObject.metadata.?labels.?tier.orValue('') == 'gold'",
    "request.object.metadata.name == 'x'",
    "image('a').registry() != 'b'",
    "variables.x == 'b'",
    'has(object.spec.template) || !has(object.spec.template)',
    "object.apiVersion != 'example.com/v2'",
    "has(request.namespace) && request.namespace == 'team-a'",
  ),
})
export const spec = fc.record(
  {
    failurePolicy: fc.constantFrom('Fail', 'Ignore'),
    matchConstraints: fc.record(
      {
        resourceRules: fc.oneof(
          fc.array(podRule, { minLength: 1, maxLength: 1 }),
          fc.array(rule, { minLength: 1, maxLength: 2 }),
        ),
        excludeResourceRules: fc.array(rule, { maxLength: 1 }),
        objectSelector: selector,
        namespaceSelector: nameSelector,
        matchPolicy: fc.constantFrom('Exact', 'Equivalent', 'Equivalent'),
      },
      { requiredKeys: ['resourceRules'] },
    ),
    matchConditions: fc.oneof(
      fc.constant([]),
      fc.uniqueArray(condition, { maxLength: 3, selector: ({ name }) => name }),
    ),
    autogen: fc.constantFrom(
      { podControllers: { controllers: ['deployments'] } },
      { podControllers: { controllers: [] } },
      { podControllers: { controllers: ['cronjobs', 'none'] } },
    ),
    webhookConfiguration: fc.constantFrom({}, {}, { timeoutSeconds: 3 }, { timeoutSeconds: 30 }),
    validationConfigurations: fc.record({ mutateDigest: fc.boolean() }),
    evaluation: fc.constantFrom({}, {}, {}, { admission: { enabled: false } }, { mode: 'JSON' }),
    validationActions: fc.constantFrom(['Deny'], ['Audit'], ['Warn', 'Audit']),
  },
  { requiredKeys: ['failurePolicy', 'matchConstraints'] },
)
const documentsOf = (specs: fc.Arbitrary<object>) =>
  fc.uniqueArray(
    fc.record({
      name: fc.constantFrom('a', 'b', 'c', 'a.b', 'team-a'),
      namespace: fc.constantFrom(undefined, 'team-a', 'team-b'),
      spec: specs,
    }),
    { minLength: 1, maxLength: 6, selector: ({ name, namespace }) => `${namespace}/${name}` },
  )
export const documents = documentsOf(spec)
/** Policies that share webhooks and match resources served in two versions or groups. */
export const converted = documentsOf(
  fc.record({
    matchConstraints: fc.record({
      resourceRules: fc.array(formRule, { minLength: 1, maxLength: 2 }),
    }),
  }),
)
