import { describe, expect, test } from 'vitest'
import { createScriptedClient } from '#shared/tools/apiserver/answers/scripted.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import { simulate } from '#shared/tools/apiserver/input/simulate.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import { policy, scanned } from '#test/shared/tools/scan/scanned.ts'
import { boundPolicy, manifest, yamlOf } from './manifests.ts'
import { app, pod, QUOTA_ROWS, type QuotaRow, quota } from './quota-rows.ts'

type Input = Pick<QuotaRow, 'cluster' | 'old' | 'apply'>

async function withSimulate({ cluster, old = [], apply }: Input) {
  const read = (objects: object[]) => readObjects('f', yamlOf(...objects)).objects
  const { simulations, errors } = await simulate(
    { manifests: read(apply), cluster: read(cluster), old: read(old) },
    { startedAt: 60_000, random: Math.random, answer: createScriptedClient({}) },
  )
  const refused = simulations
    .filter(({ result }) => result.verdict === 'refused')
    .map(({ title, result }) => result.status.message + (/ \(.*/.exec(title) ?? ''))
  return { errors, refused, notes: simulations.flatMap(({ result }) => result.assumptions) }
}

async function withScan({ cluster, old = [], apply }: Input) {
  const { faults, objects, notices } = await scanned(
    yamlOf(...apply),
    yamlOf(policy('any', 'true'), ...cluster),
    { old: [{ name: 'old.yaml', text: yamlOf(...old) }] },
  )
  const refused = objects.flatMap(({ findings }) => findings.map(({ message }) => message))
  return { errors: faults, refused, notes: notices.map(({ message }) => message) }
}

const namespace = (labels: object | undefined, more: object = {}) => ({
  ...manifest('v1', 'Namespace', 'default'),
  metadata: { name: 'default', labels, ...more },
})
const GUARDED = { 'pod-security.kubernetes.io/enforce': 'baseline' }
const dumpedAfter = (applied: object) =>
  namespace(GUARDED, {
    uid: '6f1e4c1a-0000-4000-8000-000000000000',
    annotations: { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(applied) },
  })
const table = (length: number, letter = 'x') =>
  manifest('v1', 'ConfigMap', 'prices', { data: { table: letter.repeat(length) } })

describe.each([
  ['simulate', withSimulate],
  ['scan', withScan],
])('one apply in %s', (_, run) => {
  test.each(QUOTA_ROWS)('$name', async (row) => {
    const { errors, refused } = await run(row)
    expect([errors, refused]).toEqual([
      [],
      row.refused.map((each) => expect.stringContaining(each)),
    ])
  })

  test('an object that a policy denies uses no quota', async () => {
    const cluster = [quota(), ...boundPolicy('pods', "object.metadata.name != 'a'")]
    const { refused } = await run({ cluster, apply: [pod('a', '1'), pod('b', '1')] })
    expect(refused).toEqual([expect.stringContaining('failed expression')])
  })

  test('what a DaemonSet uses is an assumption', async () => {
    const { notes } = await run({ cluster: [quota()], apply: [app('a', '1m', {}, 'DaemonSet')] })
    expect(notes).toContainEqual(expect.stringContaining('for 1 of the nodes'))
  })

  test.each([
    ['no change', app('a', '1', { replicas: 2 }), false],
    ['a change outside the template', app('a', '1', { replicas: 2, minReadySeconds: 5 }), false],
    ['a scale-down', app('a', '1', { replicas: 1 }), false],
    ['a scale-up', app('a', '1', { replicas: 3 }), true],
    ['a new template', app('a', '2', { replicas: 2 }), true],
  ])('after %s, it is checked whether a Pod starts', async (_, changed, starts) => {
    const { refused, notes } = await run({
      cluster: boundPolicy('pods', 'false'),
      old: [app('a', '1', { replicas: 2 })],
      apply: [changed],
    })
    const isTold = notes.some((each) => each.includes('starts no Pod'))
    expect([refused.length, isTold]).toEqual([starts ? 1 : 0, !starts])
  })

  testVariants<[string, Omit<Input, 'apply'>, object | undefined, boolean]>(
    [
      ['kubectl applied before', { cluster: [dumpedAfter(namespace(GUARDED))] }, {}, true],
      ['the old manifest had', { cluster: [], old: [namespace(GUARDED)] }, {}, true],
      ['somebody else set', { cluster: [dumpedAfter(namespace({}))] }, {}, false],
      [
        'goes with the whole map',
        { cluster: [dumpedAfter(namespace({ a: 'b' }))] },
        undefined,
        true,
      ],
      ['only the old dump has', { cluster: [], old: [dumpedAfter(namespace({}))] }, {}, false],
      [
        'the manifest sets to null',
        { cluster: [dumpedAfter(namespace({}))] },
        { 'pod-security.kubernetes.io/enforce': null },
        true,
      ],
    ],
    oneIn(3),
  )('Pods are judged by the fate of a label that %s', async (_, before, labels, isLost) => {
    const apply = [namespace(labels), pod('a', '1', { hostNetwork: true })]
    const { refused, notes } = await run({ ...before, apply })
    const isNamed = notes.some((each) =>
      new RegExp(`${SCAN_SAYS.losesLabels}.*pod-security`).test(each),
    )
    expect([refused.length, isNamed]).toEqual([isLost ? 0 : 1, isLost])
  })

  test.each([
    ['a small object', table(1000), false],
    ['an object just below the limit', table(261_000), false],
    ['an object above it', table(263_000), true],
    ['an object that grows when it is escaped', table(50_000, '<'), true],
  ])('%s is admitted, and named if it needs server-side apply', async (_, object, isNamed) => {
    const { refused, notes } = await run({ cluster: [], apply: [object] })
    expect([refused, notes.some((each) => each.includes('--server-side'))]).toEqual([[], isNamed])
  })
})

test.each([
  [
    'fails if client-side apply wrote the stored one',
    { 'kubectl.kubernetes.io/last-applied-configuration': '{}' },
    1,
  ],
  ['passes if another client did', {}, 0],
])('the scan of a large update %s', async (_, annotations, failures) => {
  const stored = { ...table(1), metadata: { name: 'prices', uid: 'a', annotations } }
  const { refused, notes } = await withScan({ cluster: [stored], apply: [table(263_000)] })
  expect(refused).toHaveLength(failures)
  expect(notes).toContainEqual(expect.stringContaining('--server-side'))
})

test('the scan gives the size of annotations that are too large for a client-side apply', async () => {
  const large = { ...manifest('v1', 'ConfigMap', 'a'), data: { a: 'x'.repeat(300_000) } }
  const { notes } = await withScan({ cluster: [], apply: [large] })
  expect(notes).toContainEqual(expect.stringMatching(SCAN_SAYS.annotationsSize))
})
