import { describe, expect, test } from 'vitest'
import type { ScanFile, ScanInput } from '#shared/tools/scan/input.ts'
import { deployment, object, pod } from './objects.ts'
import { about, binding, policy, scanned, yamlOf } from './scanned.ts'

type Applies = Record<string, object[]>

function toFile([name, objects]: [string, object[]]): ScanFile {
  const text = yamlOf(...objects)
  if (name.endsWith('.yaml')) return { name, text }
  const from = { type: 'kustomization', name, file: `${name}/kustomization.yaml` } as const
  return { name, text, rendered: { from, sources: [], trace: (manifest) => manifest } }
}

const scanApplies = (applies: Applies, policies: object[], more: Partial<ScanInput> = {}) =>
  scanned({}, [policy('any', 'true'), ...policies], {
    files: Object.entries(applies).map(toFile),
    ...more,
  })

const namespace = (labels: object) => object('Namespace', 'default', {}, { labels })
const level = (name: string) => namespace({ 'pod-security.kubernetes.io/enforce': name })
const quota = (pods: number) => object('ResourceQuota', 'few', { spec: { hard: { pods } } })
const priority = (value: number, labels: object = {}) =>
  object('PriorityClass', 'high', { value }, { labels })
const limits = (isOpen: string) => object('ConfigMap', 'limits', { data: { isOpen } })
const onPods = (check: string, spec: object = {}) =>
  policy('p', check, { ...about(['pods']), ...spec })
const nodePort = (name: string) =>
  object('Service', name, { spec: { type: 'NodePort', ports: [{ port: 80, nodePort: 30080 }] } })

function definition(maximum: number) {
  const openAPIV3Schema = { type: 'object', properties: { size: { type: 'integer', maximum } } }
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  }
}

const WIDGET = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'web' }, size: 5 }
const [POD, OTHER] = [pod(), pod({}, {}, { name: 'web2' })]
const HOST_POD = pod({ hostNetwork: true })
const URGENT = pod({ priorityClassName: 'high' })
const IN_STAGING = onPods("namespaceObject.metadata.labels.env == 'staging'")

describe('several applies in one repository', () => {
  test.each<[string, Applies, object[], string[]]>([
    [
      'each has its own Namespace, which is unknown to a third',
      {
        staging: [POD, namespace({ env: 'staging' })],
        prod: [POD, namespace({ env: 'prod' })],
        'plain.yaml': [POD],
      },
      [IN_STAGING],
      ['pass', 'fail', 'unknown'],
    ],
    [
      "a third has the cluster's Namespace if that is given",
      { a: [POD, namespace({ env: 'a' })], b: [namespace({ env: 'b' })], c: [POD] },
      [IN_STAGING, namespace({ env: 'staging' })],
      ['fail', 'pass'],
    ],
    [
      'Pod Security follows the own Namespace, and is never passed over',
      { a: [HOST_POD, level('privileged')], b: [HOST_POD, level('baseline')], c: [HOST_POD] },
      [],
      ['pass', 'fail', 'unknown'],
    ],
    [
      'a Namespace of one apply holds for the others',
      { infra: [level('baseline')], app: [HOST_POD] },
      [],
      ['fail'],
    ],
    [
      'quota does not add up across them',
      { infra: [quota(1)], a: [POD], b: [OTHER], c: [POD, OTHER] },
      [],
      ['pass', 'pass', 'pass', 'fail'],
    ],
    [
      'the plain files are one, wherever they stand',
      { 'a.yaml': [POD], b: [POD], 'c.yaml': [OTHER] },
      [quota(1)],
      ['pass', 'pass', 'fail'],
    ],
    [
      'each has its own quota, which is unknown to a third',
      { a: [quota(1), POD], b: [quota(0), POD], c: [OTHER] },
      [],
      ['pass', 'fail', 'unknown'],
    ],
    [
      'the quota of one overlay does not hold in another of the same workload',
      { prod: [quota(0), deployment()], staging: [deployment()], other: [POD] },
      [],
      ['fail', 'pass', 'fail'],
    ],
    [
      'each has all node ports',
      { a: [nodePort('web')], b: [nodePort('web2')] },
      [],
      ['pass', 'pass'],
    ],
    [
      'each has its own class, which is unknown to a third',
      { a: [priority(1), URGENT], b: [priority(2), URGENT], c: [URGENT] },
      [onPods('object.spec.priority == 1')],
      ['pass', 'fail', 'unknown'],
    ],
    [
      'classes that differ only in labels are the same',
      { a: [priority(1, { env: 'a' })], b: [priority(1, { env: 'b' })], c: [URGENT] },
      [onPods('object.spec.priority == 1')],
      ['pass'],
    ],
    [
      'each has its own CRD',
      { a: [definition(9), WIDGET], b: [definition(1), WIDGET] },
      [],
      ['pass', 'fail'],
    ],
    [
      'each has its own policy, which is unknown to a third',
      { a: [onPods('true'), POD], b: [onPods('false'), POD], c: [POD] },
      [],
      ['pass', 'fail', 'unknown'],
    ],
    [
      'each has its own binding, which is unknown to a third',
      {
        a: [binding('p', { matchResources: about(['secrets']).matchConstraints }), POD],
        b: [binding('p', { validationActions: ['Warn'] }), POD],
        c: [POD],
      },
      [onPods('false')],
      ['pass', 'warn', 'unknown'],
    ],
    [
      'each has its own params, which are unknown to a third',
      { a: [limits('y'), POD], b: [limits('n'), POD], c: [POD] },
      [
        onPods("params.data.isOpen == 'y'", { paramKind: { apiVersion: 'v1', kind: 'ConfigMap' } }),
        binding('p', { paramRef: { name: 'limits', parameterNotFoundAction: 'Allow' } }),
      ],
      ['pass', 'fail', 'unknown'],
    ],
  ])('%s', async (_, applies, policies, verdicts) => {
    const { faults, objects } = await scanApplies(applies, policies)
    const own = objects.filter(({ name }) => name.startsWith('web'))
    expect([faults, own.map(({ verdict }) => verdict)]).toEqual([[], verdicts])
  })

  test.each<[string, Applies, object[], Partial<ScanInput>, string]>([
    [
      'two versions within one apply',
      { a: [level('baseline'), level('privileged')], b: [POD] },
      [],
      {},
      'neither is used',
    ],
    [
      'an overlay that weakens a given policy',
      { a: [onPods('false'), POD], b: [onPods('true'), POD] },
      [onPods('false')],
      {},
      'neither is used',
    ],
    [
      'a complete cluster with two versions for a third apply',
      { a: [level('baseline')], b: [level('privileged')], c: [POD] },
      [],
      { isComplete: true },
      'differs between a and b',
    ],
  ])('%s is an error', async (_, applies, policies, more, says) => {
    expect(await scanApplies(applies, policies, more)).toMatchObject({
      exitCode: 2,
      faults: [{ message: expect.stringContaining(says) }],
    })
  })
})
