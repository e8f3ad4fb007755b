import { describe, expect, test } from 'vitest'
import { gate, POD, params, WIDGET } from './cluster-fixtures.ts'
import { object, pod, reported } from './objects.ts'
import { about, binding, policy, scanned, yamlOf } from './scanned.ts'

const GOOD = policy('good', 'true')
const library = (...objects: object[]) => ({
  libraries: [{ name: 'library.yaml', text: yamlOf(...objects) }],
})
const control = (name: string, controlId: string) => ({
  ...policy(name, 'false'),
  metadata: { name, labels: { controlId } },
})

test('only the first file that holds no object gets advice, and no error has more members', async () => {
  const files = {
    'a.yaml': 'a: {{ b }}\n',
    'b.yaml': 'b: 1\n',
    'c.yaml': 'c: 1\n',
    'd.yaml': 'd: 1\n',
  }
  const adviseOnStray = (file?: string) => (file === 'b.yaml' ? undefined : 'leave it out')
  const { faults } = await scanned({ ...files, 'pod.yaml': POD }, [GOOD], { adviseOnStray })
  expect(faults.map(({ message }) => message.endsWith('; leave it out'))).toEqual([
    false,
    false,
    true,
    false,
  ])
  expect(new Set(faults.flatMap(Object.keys))).toEqual(new Set(['message', 'place']))
})

describe('a scan never passes in silence', () => {
  test.each([
    ['no objects', '# nothing\n', [GOOD], 'no objects'],
    ['nothing but policies', yamlOf(GOOD), [], 'no objects'],
  ])('%s', async (_, text, policies, says) => {
    expect(await scanned(text, policies)).toMatchObject({
      exitCode: 2,
      faults: [{ message: expect.stringContaining(says) }],
    })
  })

  test.each([
    ['broken YAML', 'a: [\n', ''],
    ['a document that is no object', 'replicas: 1\n', 'not a Kubernetes object'],
    ['a misspelt kind', yamlOf({ ...pod(), kind: 'Pdo' }), 'check the spelling'],
    ['a policy that does not compile', yamlOf(policy('p', 'objet.a')), 'undeclared reference'],
    [
      'a policy with a misspelled field',
      yamlOf(policy('p', 'true', { matchCondition: [] })),
      'unknown field',
    ],
    [
      'a policy of a version that is not served',
      yamlOf({ ...policy('p', 'false'), apiVersion: 'admissionregistration.k8s.io/v2' }),
      'no matches for kind',
    ],
    [
      'a binding without its mutating policy',
      yamlOf({ ...binding('good'), kind: 'MutatingAdmissionPolicyBinding' }),
      'was not given',
    ],
    ['a binding without its policy', yamlOf(binding('absent')), 'was not given'],
    [
      'two policies of one name',
      yamlOf(policy('p', 'false'), policy('p', '1 > 2')),
      'neither is used',
    ],
    [
      'two Namespaces of one name',
      yamlOf(object('Namespace', 'a'), object('Namespace', 'a', {}, { labels: { a: 'b' } })),
      'neither is used',
    ],
  ])('%s is told with its place, and the rest is judged', async (_, bad, says) => {
    const report = await scanned({ 'app.yaml': POD, 'bad.yaml': bad }, [GOOD])
    expect(report).toMatchObject({
      exitCode: 2,
      faults: [{ message: expect.stringContaining(says), place: { file: 'bad.yaml' } }],
    })
    expect(report.objects[0]?.verdict).toBe('pass')
  })

  test.each([
    ['unused-policy', {}, [GOOD, policy('p', 'false', about(['services']))]],
    [
      'uncovered-file',
      { 'b.yaml': yamlOf(object('ConfigMap', 'b')) },
      [policy('good', 'true', about(['pods']))],
    ],
  ])('an %s is told, and fails a strict scan', async (type, more, policies) => {
    const files = { 'app.yaml': POD, ...more }
    const report = await scanned(files, policies)
    expect(report).toMatchObject({
      exitCode: 0,
      notices: expect.arrayContaining([expect.objectContaining({ type })]),
    })
    expect((await scanned(files, policies, { isStrict: true })).exitCode).toBe(1)
  })

  const NEWER = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSIDriver',
    metadata: { name: 'a' },
    spec: { serviceAccountTokenInSecrets: true },
  }
  const REFUSED = object('ConfigMap', 'Not_A_Name')
  test.each([
    ['all objects were judged', [], ''],
    ['one is undecided', [NEWER], ', but 1 object or its Pods could not be evaluated'],
    [
      'another is refused',
      [NEWER, REFUSED],
      ', but 2 objects or their Pods could not be evaluated',
    ],
  ])('the notice of an unused policy says what it rests on if %s', async (_, more, end) => {
    const policies = [GOOD, policy('p', 'false', about(['csidrivers']))]
    const { notices } = await scanned(yamlOf(pod(), ...more), policies, { minor: 35 })
    expect(notices.filter(({ type }) => type === 'unused-policy')).toMatchObject([
      { message: `policy p matched no object${end}` },
    ])
  })

  test.each(['Widget', 'widget.example.com'])(
    'the kind %s can be left out, which is told',
    async (kind) => {
      const { exitCode, notices } = await scanned(yamlOf(pod(), WIDGET), [GOOD], {
        skipKinds: [kind],
      })
      expect(exitCode).toBe(0)
      expect(notices.map(({ message }) => message)).toContain(
        '--skip-kind leaves out 1 of kind Widget',
      )
    },
  )
})

describe('the cluster is made of the input', () => {
  test('a scanned Namespace is applied over the one of the cluster', async () => {
    const namespace = (labels: object) => object('Namespace', 'default', {}, { labels })
    const check =
      "namespaceObject.metadata.labels.a + namespaceObject.metadata.labels.b == 'newkept'"
    const report = await scanned(yamlOf(pod(), namespace({ a: 'new' })), [
      policy('p', check, about(['pods'])),
      namespace({ a: 'old', b: 'kept' }),
    ])
    expect(report).toMatchObject({ exitCode: 0, counts: { pass: 1 } })
  })

  test.each([
    [false, 'fail'],
    [true, 'skip'],
  ])(
    'in a cluster that is complete (%s), a policy without a binding gives %s',
    async (isComplete, verdict) => {
      expect((await scanned(POD, [policy('p', 'false')], { isComplete })).objects).toMatchObject([
        { verdict },
      ])
    },
  )
})

describe('libraries', () => {
  test.each([
    ['come with their params', [params(false)], [], 'fail'],
    ["yield to the user's params of the same name", [params(false)], [params(true)], 'pass'],
    ['and to those of another name', [params(false)], [params(true, 'own')], 'pass'],
    ['do not choose between two params', [params(true), params(true, 'other')], [], 'unknown'],
    ['cannot judge without params', [], [], 'unknown'],
  ])('%s', async (_, shipped, own, verdict) => {
    expect(await scanned(POD, own, library(gate, ...shipped))).toMatchObject({
      faults: [],
      objects: [{ verdict }],
    })
  })

  test.each([{ only: ['good'] }, { isComplete: true }])(
    'need no CRD for their params with %j',
    async (more) => {
      const report = await scanned(POD, [], { ...library(GOOD, gate, params(true)), ...more })
      expect(report).toMatchObject({ exitCode: 0, faults: [] })
    },
  )

  test.each([
    ['two policies of one control are an error, and neither judges', {}, 2, ['c']],
    ['one of them can be left out by name', { skip: ['a'] }, 1, ['b', 'c']],
    ['a control is chosen by its id, in any case', { only: ['c-2'] }, 1, ['c']],
    ['an id that no policy has is an error', { only: ['C-2', 'C-3'] }, 2, ['c']],
    ['so is leaving out every policy', { skip: ['C-1', 'C-2'] }, 2, []],
  ])('%s', async (_, more, exitCode, judging) => {
    const report = await scanned(POD, [], {
      ...library(control('a', 'C-1'), control('b', 'C-1'), control('c', 'C-2')),
      ...more,
    })
    expect([report.exitCode, reported(report)]).toEqual([
      exitCode,
      judging.map((name) => `fail ${name} validations[0]`),
    ])
  })

  test('a strict scan does not expect all of a library to match', async () => {
    const report = await scanned(POD, [], {
      ...library(GOOD, policy('p', 'false', about(['services']))),
      isStrict: true,
    })
    expect(report.exitCode).toBe(0)
  })
})

describe('beside a dump of the cluster', () => {
  const live = <Each extends { metadata: object }>(each: Each, applied?: object) => ({
    ...each,
    metadata: {
      ...each.metadata,
      uid: '6f1e4c1a-0000-4000-8000-000000000000',
      resourceVersion: '7',
      annotations: applied && {
        'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(applied),
      },
    },
  })
  const labels = { owner: 'shop' }
  const [bare, labelled] = [
    object('Namespace', 'default'),
    object('Namespace', 'default', {}, { labels }),
  ]
  const owned = policy('p', "'owner' in namespaceObject.metadata.labels", about(['pods']))
  const hasOwner = policy('p', "'owner' in object.metadata.labels")
  const quota = (pods: number) => object('ResourceQuota', 'few', { spec: { hard: { pods } } })
  const status = { hard: { pods: 5 }, used: { pods: 2 } }
  const lenient = library(policy('p', 'true'))
  const storage = (provisioner: string) => object('StorageClass', 'disk', { provisioner })

  test.each([
    [
      'a policy of the repository replaces its stored version',
      [pod(), policy('p', 'false')],
      [live(policy('p', 'true'))],
      'fail',
    ],
    [
      'a Namespace loses the label that its manifest dropped',
      [pod(), bare],
      [owned, live(labelled, labelled)],
      'fail',
    ],
    [
      'and keeps the one that somebody else set',
      [pod(), bare],
      [owned, live(labelled, bare)],
      'pass',
    ],
    [
      'a stored object is updated',
      [storage('example.com/b')],
      [GOOD, live(storage('example.com/a'))],
      'fail',
    ],
    [
      'an update removes what kubectl applied before',
      [bare],
      [hasOwner, live(labelled, labelled)],
      'fail',
    ],
    [
      'a quota gets its new limit, and keeps its usage',
      [pod(), quota(2)],
      [GOOD, live({ ...quota(5), status })],
      'fail',
    ],
    ['what another client would remove is unknown', [bare], [hasOwner, live(labelled)], 'unknown'],
    ['unless the manifest has all that is needed', [labelled], [hasOwner, live(labelled)], 'pass'],
  ])('%s', async (_, files, cluster, verdict) => {
    const { faults: errors, objects } = await scanned(yamlOf(...files), cluster)
    expect([errors, objects[0]?.verdict]).toEqual([[], verdict])
  })

  test('a library does not replace the stored policy of the same name', async () => {
    const report = await scanned(POD, [live(policy('p', 'false')), binding('p')], lenient)
    expect(report.exitCode).toBe(1)
  })
})

test.each([
  ['kubectl refuses', '', 2],
  ['Helm takes', '---\n# Source: shop/templates/pod.yaml\n', 0],
])('%s an object in another namespace than the given one', async (_, head, exitCode) => {
  const text = head + yamlOf(pod({}, {}, { namespace: 'kube-system' }))
  expect(await scanned(text, [GOOD], { namespace: 'shop' })).toMatchObject({ exitCode })
})

test('a strict scan takes a file that only gives a Namespace', async () => {
  const files = { 'app.yaml': POD, 'ns.yaml': yamlOf(object('Namespace', 'default')) }
  const report = await scanned(files, [policy('p', 'true', about(['pods']))], { isStrict: true })
  expect(report.exitCode).toBe(0)
})

describe('a broken object that admission also reads', () => {
  const of = (apiVersion: string, kind: string) => ({ apiVersion, kind, metadata: { name: 'a' } })
  const namespace = object('Namespace', 'a', {}, { labels: { a: 1 } })

  test.each([
    of('storage.k8s.io/v1beta1', 'StorageClass'),
    of('scheduling.k8s.io/v1beta1', 'PriorityClass'),
    of('node.k8s.io/v1beta1', 'RuntimeClass'),
    of('networking.k8s.io/v1beta1', 'IngressClass'),
    of('apiextensions.k8s.io/v1beta1', 'CustomResourceDefinition'),
    of('admissionregistration.k8s.io/v1beta1', 'ValidatingWebhookConfiguration'),
  ])('is one error if it is a $kind of a removed version', async (removed) => {
    const { faults } = await scanned(yamlOf(pod(), removed), [GOOD])
    expect(faults).toMatchObject([{ message: expect.stringMatching(/still served$/) }])
  })

  test.each([
    ['cannot be decoded', namespace],
    ['is invalid', of('apiextensions.k8s.io/v1', 'CustomResourceDefinition')],
  ])('is reported once if it %s', async (_, broken) => {
    const { faults, objects } = await scanned(yamlOf(pod(), broken), [GOOD])
    expect([...faults, ...objects.filter(({ verdict }) => verdict === 'fail')]).toHaveLength(1)
  })

  test.each([
    ['its kind is not judged', [], { skipKinds: ['Namespace'] }],
    ["it displaces the cluster's version", [object('Namespace', 'a')], {}],
  ])('stays an error if %s', async (_, held, more) => {
    expect((await scanned(yamlOf(pod(), namespace), [GOOD, ...held], more)).exitCode).toBe(2)
  })

  test('needs no CRD if it is built in and given as part of the cluster', async () => {
    const { faults } = await scanned(POD, [GOOD, of('storage.k8s.io/v1beta1', 'StorageClass')])
    expect(faults).toMatchObject([{ message: expect.stringMatching(/still served$/) }])
  })
})
