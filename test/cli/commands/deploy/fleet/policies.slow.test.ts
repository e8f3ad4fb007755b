import { describe } from 'vitest'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import type { Workload } from './cluster.ts'
import { useRegistries } from './registries.ts'
import { east, expireLogin, testRows, WEB } from './rows.ts'

useRegistries()

const DENY = { validationActions: ['Deny'] }
const requiring = (expression: string, resource = 'pods') =>
  requireTeam('rule', [resource], { spec: DENY, validation: { expression } })
const inNamespaces = (policy: ReturnType<typeof requireTeam>, env: string) => {
  const matchConstraints = {
    ...policy.spec.matchConstraints,
    namespaceSelector: { matchLabels: { env } },
  }
  return { ...policy, spec: { ...policy.spec, matchConstraints } }
}

describe('a denial is found', () => {
  const mesh: Workload[] = [{ name: 'web', image: 'new', sidecar: 'old' }]
  const idle: Workload[] = [{ ...WEB, kind: 'CronJob' }]
  const denied = /error: east: policy \S+ denies \w+ shop\/web,/
  const digests = [requiring("object.spec.containers.all(c, c.image.contains('@'))")]
  const failing = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'team', namespace: 'shop' },
    spec: {
      policyRefs: [{ kind: 'ValidatingPolicy', name: 'rule' }],
      matchConditions: [
        { name: 'shop', expression: "request.namespace == 'shop'" },
        { name: 'team', expression: "object.metadata.labels.team == 'a'" },
      ],
    },
  }
  const ofJobs = { apiGroups: ['batch'], resources: ['jobs'] }
  const labelJobs = applying(
    'jobs',
    "Object{metadata: Object.metadata{labels: {'a': object.metadata.labels.team}}}",
    {},
    ofJobs,
  )
  const labelled = {
    webhooks: { namespaceSelector: { matchExpressions: [{ key: 'env', operator: 'Exists' }] } },
  }
  testRows([
    [
      'for a sidecar, beside an unrelated mutation',
      { after: { keys: ['other'], more: [labelling('a', 'a', '1')] }, workloads: mesh },
      1,
      denied,
    ],
    [
      'for a rewrite that only a sidecar meets',
      { after: { more: [rewriting('/shop/old', '/cahce/old')] }, workloads: mesh },
      1,
      denied,
    ],
    [
      'for a rewrite that comes with an upgrade',
      { before: { rewrite: 'cache', version: '0.10.0' }, after: { rewrite: 'cahce' } },
      1,
      denied,
    ],
    [
      'for a new exception whose condition ends in an error',
      {
        before: { more: [requiring('true')] },
        after: { more: [requiring('true'), failing] },
        workloads: idle,
      },
      1,
      denied,
    ],
    [
      'for a new exception that leaves a required digest out',
      { before: { more: digests }, after: { more: digests, exempt: { both: true } } },
      1,
      denied,
    ],
    [
      "for a trial that leaves an operator's Pod without its required digest",
      {
        before: { more: digests },
        after: { more: digests, action: 'Audit' },
        workloads: [{ ...WEB, kind: 'Database' }],
      },
      1,
      denied,
    ],
    [
      'for a rule on tags that a pinned image breaks',
      {
        after: { more: [requiring("object.spec.containers.all(c, c.image.endsWith(':1.0'))")] },
        workloads: [{ ...WEB, kind: 'at zero' }],
      },
      1,
      denied,
    ],
    [
      'for a rule on Jobs that ends in an error',
      {
        after: { more: [requiring('object.spec.ttlSecondsAfterFinished < 60', 'jobs.batch')] },
        workloads: idle,
      },
      1,
      denied,
    ],
    [
      'for a mutation of Jobs that ends in an error',
      { after: { more: [labelJobs] }, workloads: idle },
      1,
      denied,
    ],
    [
      'for a namespace that the next sync adds',
      { before: east(labelled), after: {}, workloads: [{ ...WEB, image: 'unsigned' }] },
      1,
      /denies Deployment shop\/web, which the cluster does not send/,
    ],
  ])
})

describe('a policy for labelled namespaces', () => {
  const prod = inNamespaces(requiring('true'), 'prod')
  const second = {
    before: { more: [prod] },
    after: { more: [prod, inNamespaces(requireTeam('dev', ['pods']), 'dev')] },
  }
  testRows([
    [
      'is not told to sync first beside another, which would then deny',
      second,
      1,
      /policy rule would deny Pods in every namespace.*whether you deploy or sync first/,
    ],
    [
      'cannot be told to be harmless where the webhooks cannot be read',
      { ...second, prepare: expireLogin },
      2,
      /policy rule may deny Pods in every namespace/,
    ],
    [
      'stops no exception while it waits for its sync',
      {
        after: { more: [prod], exempt: { unsigned: true } },
        prepare: async (fleet) => {
          await fleet.edit({ more: [prod] })
          await fleet.deploy({ isForced: true })
        },
      },
      0,
      /not caused by this deployment: east: until the next sync/,
    ],
  ])
})
