import { describe, expect, test } from 'vitest'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { IS_FULL } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { fleetManifests, fleetPolicies } from '../fleet.ts'
import { object, pod } from '../objects.ts'
import { about, binding, policy, scanned, yamlOf } from '../scanned.ts'

const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'things.example.test' },
  spec: {
    group: 'example.test',
    scope: 'Namespaced',
    names: { kind: 'Thing', plural: 'things' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
}

/** JSON, in which `1.0` stays a double. */
const thing = (spec: string, namespace = 'default') =>
  `{"apiVersion": "example.test/v1", "kind": "Thing", "metadata": {"name": "t", "namespace": "${namespace}"}, "spec": ${spec}}`

/** Scans objects of two sorts in one run. Policies and their programs are shared between them. */
async function verdicts(alike: string, other: string, rules: object[], more?: Partial<ScanInput>) {
  const texts = [alike, alike, alike, other, other, other, alike]
  const files = Object.fromEntries(texts.map((text, index) => [`${index}.yaml`, text]))
  const report = await scanned(files, [definition, ...rules], more)
  expect(report.faults).toEqual([])
  return report.objects.map(({ verdict }) => verdict)
}

const only = (other: string, alike = 'pass') => [alike, alike, alike, other, other, other, alike]
const numbers = (count: number, last: number) => JSON.stringify([...Array(count).fill(0), last])
const long = (last: string) => JSON.stringify('x'.repeat(600) + last)

describe('an object does not get the result of earlier ones that differ in', () => {
  testVariants(
    [
      ['a value', 'spec.a == 1', '{"a": 1}', '{"a": 2}'],
      ['the type of a value', 'spec.a == 1', '{"a": 1}', '{"a": "1"}'],
      ['int against double', 'type(spec.a) == int', '{"a": 1}', '{"a": 1.5}'],
      ['null against absent', '!has(spec.a)', '{}', '{"a": null}'],
      ['a map against a list', 'type(spec.a) == map', '{"a": {}}', '{"a": []}'],
      ['the number of keys', 'size(spec) == 1', '{"a": 1}', '{"a": 1, "b": 1}'],
      ['the name of a key', "spec.all(k, k != 'b')", '{"a": 1}', '{"b": 1}'],
      ['a key that is tested with in', "!('b' in spec)", '{"a": 1}', '{"b": 1}'],
      ['an optional field', 'spec.?b.orValue(1) == 1', '{"a": 1}', '{"b": 2}'],
      ['a computed key', 'spec[spec.k] == 1', '{"k": "a", "a": 1}', '{"k": "b", "a": 1, "b": 2}'],
      ['a key that objects inherit', '!has(spec.constructor)', '{}', '{"constructor": 1}'],
      ['a key called length', 'spec.length == 1', '{"length": 1}', '{"length": 2}'],
      ['the length of a list', 'spec.all(n, n == 1)', '[1]', '[1, 2]'],
      ['an item that a function reads', 'spec.sum() == 3', '[1, 2]', '[1, 3]'],
      ['an item of a joined list', '!(3 in spec + [0])', '[1, 2]', '[1, 3]'],
      ['the order of a list', 'spec.isSorted()', '[1, 2]', '[2, 1]'],
      [
        'what an equality compares',
        'spec.a == spec.b',
        '{"a": [{"x": 1}], "b": [{"x": 1}]}',
        '{"a": [{"x": 1}], "b": [{"x": 2}]}',
      ],
      ['what is formatted', "'%s'.format([spec]) == '[1]'", '[1]', '[2]'],
      ['the end of a long text', "spec.endsWith('a')", long('a'), long('b')],
      ['the end of a long list', 'spec.all(n, n < 2)', numbers(600, 1), numbers(600, 2)],
    ],
    oneIn(3),
  )('%s', async (_, expression, alike, other) => {
    const variables = [{ name: 'spec', expression: 'object.spec' }]
    const rules = ['object', 'variables'].map((root) =>
      policy(root, expression.replaceAll('spec', `${root}.spec`), { variables }),
    )
    for (const rule of rules)
      expect(await verdicts(thing(alike), thing(other), [rule])).toEqual(only('fail'))
  })

  test.each([
    ['the request', policy('p', "request.namespace == 'default'")],
    ['the Namespace', policy('p', "namespaceObject.metadata.name == 'default'")],
  ])('%s', async (_, rule) => {
    expect(await verdicts(thing('1'), thing('1', 'shop'), [rule])).toEqual(only('fail'))
  })

  test('the params', async () => {
    const paramKind = { apiVersion: 'v1', kind: 'ConfigMap' }
    const rules = [
      policy('p', 'object.spec == params.data.wanted', { paramKind }),
      binding('p', { paramRef: { name: 'limits', parameterNotFoundAction: 'Deny' } }),
      object('ConfigMap', 'limits', { data: { wanted: 'a' } }, { namespace: 'default' }),
      object('ConfigMap', 'limits', { data: { wanted: 'b' } }, { namespace: 'shop' }),
    ]
    expect(await verdicts(thing('"a"'), thing('"a"', 'shop'), rules)).toEqual(only('fail'))
  })

  test('the stored object', async () => {
    const text = `${thing('1')}\n---\n${thing('2', 'shop')}`
    const rule = policy('p', 'object.spec == oldObject.spec')
    const more = { old: [{ name: 'old.yaml', text }] }
    expect(await verdicts(thing('1'), thing('1', 'shop'), [rule], more)).toEqual(only('fail'))
  })

  test('a match condition', async () => {
    const matchConditions = [{ name: 'first', expression: 'object.spec == 1' }]
    const rule = policy('p', 'true', { matchConditions })
    expect(await verdicts(thing('1'), thing('2'), [rule])).toEqual(only('skip'))
  })

  test.each([
    ['its field', '!has(object.spec.imagePullSecrets)'],
    ['the keys beside it', "object.spec.all(key, key != 'imagePullSecrets')"],
  ])('a guess, which is read through %s', async (_, expression) => {
    const rules = [policy('p', expression), object('ServiceAccount', 'known')]
    const [known = '', guessed = ''] = ['known', 'other'].map((serviceAccountName) =>
      yamlOf(pod({ serviceAccountName, priorityClassName: 'system-node-critical' })),
    )
    expect(await verdicts(known, guessed, rules)).toEqual(only('unknown'))
    expect(await verdicts(guessed, known, rules)).toEqual(only('pass', 'unknown'))
  })
})

test('validations and their messages share one budget for each object', async () => {
  const costly = `${numbers(139, 0)}.all(i, !object.spec.a.matches(object.spec.b))`
  const validations = Array(6).fill({ expression: costly, messageExpression: `string(${costly})` })
  const rule = policy('p', [], { validations })
  const spec = (a: number) => JSON.stringify({ a: 'a'.repeat(a), b: 'b'.repeat(500) })
  // Validations and messages each fit the budget of ten million. Together they do not.
  expect(await verdicts(thing(spec(1)), thing(spec(500)), [rule])).toEqual(only('fail'))
})

test('a fleet gets the findings that each of its objects gets alone', async () => {
  const rules = [
    ...fleetPolicies(),
    policy('named', [], {
      ...about(['pods']),
      validations: [
        {
          expression: 'has(object.spec.hostPID)',
          messageExpression: 'object.metadata.?name.orValue("")',
        },
      ],
    }),
  ]
  const files = fleetManifests(IS_FULL ? 60 : 24).map(
    (each, index) => [`${index}.yaml`, yamlOf(each)] as const,
  )
  const alone: ScanReport['objects'][number][] = []
  for (const [name, text] of files) alone.push(...(await scanned({ [name]: text }, rules)).objects)
  expect((await scanned(Object.fromEntries(files), rules)).objects).toEqual(alone)
})
