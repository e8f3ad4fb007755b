import { expect, test } from 'vitest'
import {
  controller,
  denyIf,
  is,
  kinds,
  objectOf,
  oldException,
  oldPolicy,
  play,
  pod,
  type Row,
  withImages,
} from './setup.ts'

const TAGGED = { pattern: { spec: { containers: [{ image: '!*:latest' }] } } }
const [good, bad, worse] = [withImages('a:1'), withImages('a:latest'), withImages('b:latest')]
const badWith = (metadata: object) => ({ ...bad, metadata: { ...bad.metadata, ...metadata } })
const relabelled = badWith({ labels: { a: 'b' } })
const update = (oldObject: typeof bad, object: typeof bad) => ({ oldObject, object })
const resources = (fields: object) => ({ any: [{ resources: { kinds: ['Pod'], ...fields } }] })
const autogen = (value: string) => ({
  annotations: { 'pod-policies.kyverno.io/autogen-controllers': value },
})
const [deployment, cronJob] = [controller('Deployment', bad), controller('CronJob', bad)]
const namespace = (name: string) => objectOf('v1', 'Namespace', {}, { name, namespace: undefined })
const node = objectOf('v1', 'Node', {}, { namespace: undefined })
const replicas = (kind: string, count: number) =>
  objectOf(kind === 'Scale' ? 'autoscaling/v1' : 'apps/v1', kind, { spec: { replicas: count } })
const SCALE = {
  resource: { group: 'apps', version: 'v1', resource: 'deployments' },
  subResource: 'scale',
}
const LATEST = denyIf(is('{{ request.object.spec.containers[].image }}', 'AnyIn', ['*:latest']))
const exec = (namespace: string) => ({
  object: { apiVersion: 'v1', kind: 'PodExecOptions' } as typeof bad,
  operation: 'CONNECT',
  subResource: 'exec',
  namespace,
})

test.each<Row>([
  [
    'an object that failed before may be updated and deleted',
    oldPolicy(TAGGED),
    [
      update(bad, worse),
      update(bad, good),
      update(deployment, controller('Deployment', worse)),
      { oldObject: bad },
    ],
    [bad, update(good, bad)],
  ],
  [
    'allowExistingViolations: false denies every update until the object is fixed',
    oldPolicy({ ...TAGGED, allowExistingViolations: false }),
    [update(bad, good)],
    [update(bad, worse), update(bad, relabelled)],
  ],
  [
    'an old object that the rule did not match is no existing violation',
    oldPolicy(TAGGED, { match: resources({ selector: { matchLabels: { a: 'b' } } }) }),
    [bad, update(relabelled, relabelled)],
    [update(bad, relabelled)],
  ],
  [
    'a rule with preconditions has no existing violations',
    oldPolicy(TAGGED, { preconditions: [is('{{ request.namespace }}', 'Equals', 'shop')] }),
    [update(bad, good)],
    [update(bad, worse), update(bad, relabelled)],
  ],
  [
    'a list that may not grow',
    oldPolicy(
      denyIf(
        is(
          '{{ request.object.spec.containers[].image }}',
          'AnyNotIn',
          '{{ request.oldObject.spec.containers[].image }}',
        ),
      ),
    ),
    [bad, update(bad, relabelled)],
    [update(bad, good)],
  ],
  [
    'each wildcard for a kind has its own group',
    oldPolicy(
      { deny: {} },
      {
        match: {
          any: [
            { resources: { kinds: ['apps/v1/*'], namespaces: ['lab'] } },
            { resources: { kinds: ['batch/v1/*', 'Secret'] } },
          ],
        },
      },
    ),
    [deployment, pod()],
    [cronJob, objectOf('v1', 'Secret', {})],
  ],
  [
    'a Scale is no existing violation',
    oldPolicy(
      { pattern: { spec: { '=(replicas)': '<5' } } },
      { match: kinds('Deployment', 'Deployment/scale') },
    ),
    [update(replicas('Deployment', 6), replicas('Deployment', 7))],
    [{ ...update(replicas('Scale', 6), replicas('Scale', 7)), ...SCALE }],
  ],
  [
    'a message that names oldObject spares no update',
    oldPolicy({
      ...TAGGED,
      allowExistingViolations: false,
      message: 'oldObject {{ request.oldObject.kind }}',
    }),
    [],
    [update(bad, relabelled)],
  ],
  [
    'an object without a name has an empty one',
    oldPolicy({ deny: {} }, { match: resources({ kinds: ['*'], names: ['web'] }) }),
    [objectOf('authentication.k8s.io/v1', 'SelfSubjectReview', {}, { name: undefined })],
    [pod()],
  ],
  [
    'a ReplicaSet is skipped, as by default in Kyverno, and its Pods are not',
    oldPolicy(TAGGED),
    [{ ...deployment, kind: 'ReplicaSet' }],
    [badWith({ ownerReferences: [{ kind: 'ReplicaSet', controller: true }] })],
  ],
  [
    'two subresources of Pods in another rule turn autogen off',
    oldPolicy(
      TAGGED,
      {},
      {
        rules: [
          { name: 'a', match: kinds('Pod'), validate: TAGGED },
          { name: 'b', match: kinds('Pod/exec', 'Pod/attach'), validate: { deny: {} } },
        ],
      },
    ),
    [deployment],
    [bad, exec('shop')],
  ],
  [
    'a rule for updates alone has no existing violations',
    oldPolicy(TAGGED, { match: resources({ operations: ['UPDATE'] }) }),
    [bad],
    [update(bad, worse)],
  ],
  [
    'an old object on which the rule ended in an error is no existing violation',
    oldPolicy(denyIf(is('{{ request.object.spec.priority }}', 'GreaterThan', 1))),
    [update(pod({ priority: 2 }), pod({ priority: 3 }))],
    [update(pod(), pod({ priority: 3 })), update(pod({ priority: 2 }), pod())],
  ],
  [
    'a deny also judges the object that is deleted',
    oldPolicy(LATEST),
    [{ oldObject: good }],
    [{ oldObject: bad }, { oldObject: cronJob }],
  ],
  [
    'a kubelet can finish the deletion of a Pod',
    oldPolicy(LATEST),
    [{ oldObject: badWith({ deletionTimestamp: '2026-01-01T00:00:00Z' }) }],
    [{ oldObject: bad }],
  ],
  [
    'a kubelet can write its Node',
    oldPolicy({ deny: {} }, { match: kinds('Node') }),
    [{ object: node, userInfo: { username: 'system:node:a', groups: ['system:nodes'] } }],
    [node],
  ],
  [
    'a rule for every kind leaves out what Kyverno does by default',
    oldPolicy({ deny: {} }, { match: kinds('*') }),
    [node, objectOf('v1', 'Event', {})],
    [pod(), namespace('shop')],
  ],
  [
    'a precondition leaves deletions out',
    oldPolicy(LATEST, {
      preconditions: [is("{{ request.operation || 'BACKGROUND' }}", 'NotEquals', 'DELETE')],
    }),
    [{ oldObject: bad }],
    [bad],
  ],
  [
    'a field that may not change',
    oldPolicy(
      denyIf(
        is('{{ request.operation }}', 'Equals', 'UPDATE'),
        is(
          '{{ request.object.spec.containers[0].image }}',
          'NotEquals',
          '{{ request.oldObject.spec.containers[0].image }}',
        ),
      ),
    ),
    [bad, update(bad, relabelled)],
    [update(bad, good)],
  ],
  [
    'kubectl debug is judged like its Pod',
    oldPolicy({ pattern: { spec: { 'X(ephemeralContainers)': 'null' } } }),
    [pod()],
    [
      {
        ...update(pod(), pod({ ephemeralContainers: [{ name: 'a', image: 'a' }] })),
        subResource: 'ephemeralcontainers',
      },
    ],
  ],
  [
    'kubectl exec is judged by a rule that names it',
    oldPolicy({ deny: {} }, { match: resources({ kinds: ['Pod/exec'], namespaces: ['shop'] }) }),
    [pod(), exec('lab')],
    [exec('shop')],
  ],
  [
    'the annotation picks the controllers',
    oldPolicy(TAGGED, {}, {}, autogen('CronJob')),
    [deployment],
    [bad, cronJob],
  ],
  [
    'a rule for the creation of Pods alone gets no controllers',
    oldPolicy(TAGGED, { match: resources({ operations: ['CREATE'] }) }, {}, autogen('none')),
    [deployment],
    [bad],
  ],
  [
    'a name turns autogen off',
    oldPolicy(TAGGED, { match: resources({ names: ['w*'] }) }),
    [deployment, badWith({ name: 'a' })],
    [bad],
  ],
  [
    'exclude, by namespace or by user',
    oldPolicy(TAGGED, {
      exclude: {
        any: [
          { resources: { namespaces: ['kube-*'] } },
          { subjects: [{ kind: 'Group', name: 'admins' }] },
        ],
      },
    }),
    [
      badWith({ namespace: 'kube-a' }),
      { object: bad, userInfo: { username: 'a', groups: ['admins'] } },
    ],
    [bad, deployment],
  ],
  [
    'each filter has its own kinds',
    oldPolicy(
      { deny: {} },
      {
        match: {
          any: [
            { resources: { kinds: ['Secret'] } },
            { resources: { kinds: ['ConfigMap'], names: ['a'] } },
          ],
        },
      },
    ),
    [objectOf('v1', 'ConfigMap', {})],
    [objectOf('v1', 'Secret', {}), objectOf('v1', 'ConfigMap', {}, { name: 'a' })],
  ],
  [
    'namespaces are the names of Namespaces',
    oldPolicy(
      { deny: {} },
      { match: resources({ kinds: ['*'], namespaces: ['shop'] }), exclude: kinds('Secret') },
    ),
    [
      namespace('lab'),
      objectOf('v1', 'Secret', {}),
      objectOf('v1', 'PersistentVolume', {}, { name: 'shop', namespace: undefined }),
    ],
    [namespace('shop'), pod()],
  ],
  [
    'a Policy is for its namespace',
    oldPolicy(TAGGED, {}, {}, { namespace: 'shop' }),
    [badWith({ namespace: 'lab' })],
    [bad, deployment],
  ],
  ['Audit denies nothing', oldPolicy({ ...TAGGED, failureAction: 'Audit' }), [bad], []],
  [
    'an override audits some namespaces',
    oldPolicy({ ...TAGGED, failureActionOverrides: [{ action: 'Audit', namespaces: ['l*'] }] }),
    [badWith({ namespace: 'lab' })],
    [bad],
  ],
  [
    'an override that enforces excuses no existing violation',
    oldPolicy(
      TAGGED,
      {},
      {
        validationFailureAction: 'Audit',
        validationFailureActionOverrides: [{ action: 'Enforce', namespaces: ['shop'] }],
      },
    ),
    [badWith({ namespace: 'lab' })],
    [bad, update(bad, worse)],
  ],
  [
    'an exception is for the rules that it names',
    [
      oldPolicy(TAGGED),
      oldException(
        { match: resources({ kinds: ['Pod', 'Deployment', 'CronJob'], names: ['web'] }) },
        ['check', 'autogen-check'],
      ),
    ],
    [bad, deployment],
    [badWith({ name: 'a' }), cronJob],
  ],
  [
    'an exception with conditions, to a Policy',
    [
      oldPolicy(TAGGED, {}, {}, { namespace: 'shop' }),
      oldException(
        {
          match: kinds('Pod'),
          conditions: { all: [is('{{ request.object.metadata.labels.a }}', 'Equals', 'b')] },
        },
        ['*'],
        'shop/old',
      ),
    ],
    [relabelled],
    [bad, deployment],
  ],
  [
    'cel, with its variables and preconditions',
    oldPolicy(
      {
        cel: {
          variables: [{ name: 'pod', expression: 'object.spec.containers' }],
          expressions: [{ expression: "variables.pod.all(c, !c.image.endsWith(':latest'))" }],
        },
      },
      {
        match: resources({ operations: ['CREATE', 'UPDATE'] }),
        celPreconditions: [{ name: 'several', expression: 'object.spec.containers.size() == 1' }],
      },
    ),
    [good, withImages('a:latest', 'b'), controller('CronJob', good)],
    [bad, cronJob, update(bad, relabelled)],
  ],
])('%s', async (...row) => {
  const { got, expected } = await play(row)
  expect(got).toEqual(expected)
})
