import { describe, expect, test } from 'vitest'
import { play } from '../play.ts'
import {
  BROKEN,
  CREATE,
  causeOf,
  conditions,
  matching,
  mutating,
  mutations,
  reasonsOf,
} from './objects.ts'

const add = (path: string, value: string) =>
  `[JSONPatch{op: 'add', path: '${path}', value: ${value}}]`
const APPEND = add('/data/mode', "object.data.mode + '!'")
const MISPLACED = add('/no/where', '1')
const FAILED_TEST = `${APPEND} + [JSONPatch{op: 'test', path: '/data/mode', value: 'slow'}]`
const IGNORE = { failurePolicy: 'Ignore' }
const POD = {
  object: {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web' },
    spec: { containers: [{ name: 'app', image: 'app:1' }] },
  },
}
const container = (fields: string) =>
  `Object{spec: Object.spec{containers: [Object.spec.containers{${fields}}]}}`
const SIDECARS = add(
  '/spec/initContainers',
  "[Object.spec.initContainers{name: 'log', image: 'log:1'}]",
)

describe('mutations', () => {
  test.each([
    ['each sees the result of the one before', mutations(APPEND, APPEND), { mode: 'fast!!' }],
    [
      'a configuration is merged in',
      mutations("Object{data: {'a': 'b'}}"),
      { mode: 'fast', a: 'b' },
    ],
    ['a failed test drops its whole patch', mutations(FAILED_TEST), { mode: 'fast' }],
    [
      'under Ignore the others go on',
      { ...mutations(APPEND, MISPLACED, APPEND), ...IGNORE },
      { mode: 'fast!!' },
    ],
    [
      'a false condition stops all',
      { ...mutations(APPEND), ...conditions('false') },
      { mode: 'fast' },
    ],
    [
      'IfNeeded runs again after its own change',
      { ...mutations(APPEND), reinvocationPolicy: 'IfNeeded' },
      { mode: 'fast!!' },
    ],
  ])('%s', async (_, spec, data) => {
    const { verdict, object } = await play(mutating(spec), CREATE)
    expect([verdict, object?.data]).toEqual(['admitted', data])
  })

  test.each([
    [
      'a new container gets its defaults',
      container("name: 'log', image: 'log:1'"),
      { containers: [{ name: 'app' }, { imagePullPolicy: 'IfNotPresent' }] },
    ],
    [
      'a whole double is an integer',
      add('/spec/activeDeadlineSeconds', '2.0'),
      { activeDeadlineSeconds: 2 },
    ],
    [
      'a list of the object may stand in a map',
      "Object{spec: {'containers': object.spec.containers}}",
      POD.object.spec,
    ],
  ])('%s', async (_, expression, spec) => {
    expect(await play(mutating(mutations(expression)), POD)).toMatchObject({
      verdict: 'admitted',
      object: { spec },
    })
  })

  test.each([
    ['a patch that does not apply', MISPLACED, 'JSON Patch: add operation does not apply'],
    [
      'an atomic list',
      container("name: 'app', command: ['sh']"),
      'may not mutate atomic arrays, maps or structs: .spec.containers[0].command',
    ],
    [
      'an unknown field in a configuration',
      'Object{spek: 1}',
      '.spek: field not declared in schema',
    ],
    [
      'a misnamed literal',
      'Object{spec: Object.status{}}',
      'unexpected type name "Object.status", expected "Object.spec"',
    ],
    [
      'a map in a map',
      container("name: 'app', resources: {'limits': {'cpu': '1'}}"),
      'use nested Object literals',
    ],
    ['a list in a map', "Object{metadata: {'finalizers': ['a/b']}}", 'use nested Object literals'],
    ['null in a literal', 'Object{spec: Object.spec{hostname: null}}', 'leave the field out'],
    ['a quantity', add('/spec/overhead', "{'cpu': quantity('1')}"), 'write the value as a string'],
    [
      'a key that is a number',
      add('/spec/nodeSelector', "{1: 'a'}"),
      'keys of a map have to be strings',
    ],
    ['an absent optional', add('/spec/hostname', 'object.?absent'), 'optional.none() dereference'],
  ])('%s is an error of the policy', async (_, expression, reason) => {
    const result = await play(mutating(mutations(expression)), POD)
    expect(result.status).toMatchObject({ code: 403, reason: 'Invalid' })
    expect(reasonsOf(result)).toEqual([expect.stringContaining(reason)])
  })

  test.each([
    ['an unknown field', add('/spek', '1'), 'strict decoding error: unknown field "spek"'],
    ['a value of the wrong type', add('/spec/hostname', '1'), 'cannot unmarshal number'],
    ['a list in place of the object', "[JSONPatch{op: 'replace', value: [1]}]", 'not an object'],
    ['a list of Object literals', SIDECARS, 'before 1.37 the API server panics'],
  ])('Ignore does not forgive a JSON patch with %s', async (_, expression, text) => {
    const { status } = await play(mutating({ ...mutations(expression), ...IGNORE }), POD)
    expect(status).toMatchObject({ code: 500, message: expect.stringContaining(text) })
  })

  test('1.37 takes a list of Object literals', async () => {
    expect(causeOf(await play(mutating(mutations(SIDECARS)), POD, { minor: 37 }))).toBe('admitted')
  })

  test('of two versions of a custom resource, only the last keeps its patch', async () => {
    const schema = {
      openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
    }
    const versions = ['v1', 'v2'].map((name) => ({
      name,
      served: true,
      storage: name === 'v1',
      schema,
    }))
    const definition = {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'dials.example.com' },
      spec: {
        group: 'example.com',
        scope: 'Cluster',
        names: { plural: 'dials', kind: 'Dial' },
        versions,
      },
    }
    const policies = versions.flatMap(({ name }) =>
      mutating(
        {
          ...mutations(add(`/spec/${name}`, 'true')),
          matchConstraints: matching({ apiVersions: [name] }),
        },
        {},
        name,
      ),
    )
    const object = { apiVersion: 'example.com/v1', kind: 'Dial', metadata: { name: 'a' }, spec: {} }
    const result = await play([definition, ...policies], { object })
    expect(result.object?.spec).toEqual({ v2: true })
    expect(reasonsOf(result)[1]).toContain('only the changes to the version that runs last')
  })

  test('a built-in object cannot be patched through another version', async () => {
    const spec = {
      maxReplicas: 2,
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
    }
    const object = {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'web' },
      spec,
    }
    const objects = mutating({
      ...mutations('Object{}'),
      matchConstraints: matching({ apiVersions: ['v1'] }),
    })
    expect(causeOf(await play(objects, { object }))).toBe(
      'converting (v1.HorizontalPodAutoscaler) to (v2.HorizontalPodAutoscaler): unknown conversion',
    )
  })
})

describe('the trace', () => {
  const CHANGED = 'changed: it changed the object'
  const NEVER = 'skipped: its reinvocationPolicy is Never'
  const labelling = mutating(mutations(add('/metadata/labels', "{'on': 'yes'}")))
  const selecting = mutating(
    mutations(APPEND),
    { matchResources: { objectSelector: { matchLabels: { on: 'yes' } } } },
    'late',
  )

  test.each([
    [
      'a failed test',
      mutating(mutations(FAILED_TEST)),
      [
        'passed: it changed nothing; mutations[0]: the patch was dropped, because testing value /data/mode failed: test failed',
        NEVER,
      ],
    ],
    [
      'a second run',
      mutating({ ...mutations(APPEND), reinvocationPolicy: 'IfNeeded' }),
      [CHANGED, `${CHANGED}; under IfNeeded a policy runs again after any mutation, even its own`],
    ],
    [
      'that the order is open',
      [...mutating(mutations(APPEND), {}, 'late'), ...labelling],
      [
        CHANGED,
        `${CHANGED}; the API server's order is random, so it may run before fill (fill-all)`,
        NEVER,
        NEVER,
      ],
    ],
    [
      'a label that comes too late',
      [...labelling, ...selecting],
      [
        expect.stringContaining('objectSelector needs on=yes'),
        CHANGED,
        NEVER,
        expect.stringContaining('it matches now'),
      ],
    ],
    [
      'a condition that only the order makes false',
      [
        ...labelling,
        ...mutating(
          { ...mutations(APPEND), ...conditions('!has(object.metadata.labels)') },
          {},
          'late',
        ),
      ],
      [
        CHANGED,
        "skipped: match condition c0 is false; the API server's order is random, so it may run before fill (fill-all)",
        NEVER,
        'skipped: match condition c0 is false',
      ],
    ],
    [
      'a condition that breaks in round 1',
      mutating({ ...mutations(APPEND), ...conditions(`object.data.mode == 'fast' || ${BROKEN}`) }),
      [CHANGED, expect.stringMatching(/^failed: matchConditions/)],
    ],
  ])('explains %s', async (_, objects, expected) => {
    expect(reasonsOf(await play(objects, CREATE))).toEqual(expected)
  })

  test('explains why nothing runs on DELETE', async () => {
    const result = await play(labelling, {
      operation: 'DELETE',
      name: 'settings',
      stored: CREATE.object,
    })
    expect(reasonsOf(result)).toEqual(['skipped: mutating policies do not run on DELETE'])
  })
})

test.each([
  add('/metadata/annotations', "{'a': 'b'}"),
  'Object{spec: Object.spec{parallelism: 2}}',
])('after %s, a Job no longer shares the labels of its template', async (mutation) => {
  const template = {
    metadata: { labels: { app: 'shop' } },
    spec: { ...POD.object.spec, restartPolicy: 'Never' },
  }
  const job = { ...POD.object, apiVersion: 'batch/v1', kind: 'Job', spec: { template } }
  const { object } = await play(mutating(mutations(mutation)), { object: job })
  expect(object).toHaveProperty('metadata.labels', { app: 'shop' })
})

test('a Job whose template gets its first label from a policy has the generated labels too', async () => {
  const template = { spec: { ...POD.object.spec, restartPolicy: 'Never' } }
  const job = { ...POD.object, apiVersion: 'batch/v1', kind: 'Job', spec: { template } }
  const mutation = add('/spec/template/metadata/labels', "{'team': 'shop'}")
  const { object } = await play(mutating(mutations(mutation)), { object: job })
  expect(object).toMatchObject({
    metadata: { labels: { team: 'shop', 'job-name': expect.any(String) } },
  })
})
