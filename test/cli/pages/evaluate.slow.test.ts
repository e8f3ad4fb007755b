import { describe, expect, test } from 'vitest'
import { POD, validatingPolicy, webhook } from '#cli/pages/playground/examples/parts.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'
import { evaluate, imagePolicy, SIGNED, shown } from './evaluate-setup.ts'

test.each<[string, PlaygroundState, object]>([
  ['an old object makes an UPDATE', { old: POD }, { operation: 'UPDATE' }],
  ['a list is a JSON patch', { patch: '[]' }, { patch: { type: 'json' } }],
  ['a map is a strategic patch', { patch: '{}' }, { patch: { type: 'strategic' } }],
  ['apply without a patch sends the object', { patchType: 'apply' }, { patch: { type: 'apply' } }],
  [
    'a body holds the options of a CONNECT',
    { subresource: 'exec', body: '{command: [sh]}' },
    { operation: 'CONNECT', object: { command: ['sh'] } },
  ],
  [
    'options reach the request',
    { operation: 'DELETE', dryRun: 'server', timeout: '1.5s', groups: 'a, b,' },
    {
      operation: 'DELETE',
      dryRun: true,
      timeoutMs: 1500,
      user: { groups: ['a', 'b', 'system:authenticated'] },
    },
  ],
])('%s', async (_, state, request) => {
  expect(await evaluate(state)).toMatchObject({ errors: [], simulations: [{ request }] })
})

test.each<[string, PlaygroundState, string]>([
  ['broken YAML', { old: 'a: 1\n\tb: 2' }, 'error old:2'],
  ['a timeout without a unit', { timeout: '5' }, 'error timeout:1'],
  ['an unknown version', { kubernetes: '1.2' }, 'error kubernetes:1'],
  ['a patch on DELETE', { patch: '{}', operation: 'DELETE' }, 'error patch:1'],
  ['a body that is no map', { body: 'sh' }, 'error body:1'],
  [
    'an invalid webhook',
    { cluster: webhook('Mutating', 'a', 'timeoutSeconds: 99') },
    'error cluster:6',
  ],
  ['a misspelt setting', { cluster: webhook('Mutating', 'a', 'timeout: 9') }, 'warning cluster:6'],
  ['an answer for no webhook', { answers: '"*": allow\nb: deny' }, 'warning answers:2'],
  ['a misspelt field of the object', { object: `${POD}  hostPid: true` }, 'error object:11'],
  ['a value of the wrong type', { object: `${POD}  hostPID: 1` }, 'error object:11'],
  ['an invalid name', { object: POD.replace('name: app', 'name: App') }, 'error object:9'],
  ['an image policy in the wrong editor', { object: imagePolicy('true') }, 'error object:2'],
  [
    'a misspelt kind of image policy',
    { cluster: imagePolicy('true').replace('Policy', 'Polcy') },
    'error cluster:2',
  ],
  ['an error in an image policy', { cluster: imagePolicy('imgs == []') }, 'error cluster:5'],
])('%s is underlined', async (_, state, expected) => {
  const { findings } = await shown(state)
  expect(
    findings.map(({ severity, place }) => `${severity} ${place?.file}:${place?.line}`),
  ).toEqual([expected])
})

const native = (lines: string) => ({ cluster: validatingPolicy('a', `\n  ${lines}`) })
const PASSES = '\n  validations: [{expression: "true"}]'

test.each<[string, PlaygroundState, RegExp[]]>([
  [
    'a misspelt field replaces the error that it causes',
    native('validations:\n  - expresion: "true"'),
    [/^6 .*unknown field "spec.validations\[0\].expresion"; did you mean "expression"/],
  ],
  [
    'another unknown field stands before the missing ones',
    native('rules: []'),
    [/^5 .*unknown field "spec.rules"$/, /^4 .*Required value/, /^4 .*Required value/],
  ],
  [
    'an unknown field hides no other error',
    native('later: 1\n  validations: [{expression: objekt}]'),
    [/^6 .*undeclared reference/s],
  ],
  [
    'a field that a match condition misspells is noted',
    native(`matchConditions: [{name: a, expression: "has(object.spec.hostPid)"}]${PASSES}`),
    [/^5 .*no Pod has the field spec.hostPid/],
  ],
  [
    'a field that is misspelt behind a variable is noted',
    native(
      'variables: [{name: spec, expression: object.spec}]\n  validations: [{expression: has(variables.spec.hostPid)}]',
    ),
    [/^6 .*no Pod has the field spec.hostPid/],
  ],
  [
    'a field that exists is not noted',
    native('validations: [{expression: has(object.spec.hostPID)}]'),
    [],
  ],
])('in a native policy, %s', async (_, state, expected) => {
  const { findings } = await shown(state)
  expect(findings.map(({ place, message }) => `${place?.line} ${message}`)).toEqual(
    expected.map((pattern) => expect.stringMatching(pattern)),
  )
})

test('the same input gives the same page', async () => {
  expect(await shown({})).toEqual(await shown({}))
})

describe('an image policy', () => {
  const keyless = '{keyless: {identities: [{issuer: "https://id.example.com", subject: ci}]}}'
  test.each<[string, PlaygroundState]>([
    ['with a KMS key', {}],
    ['with a keyless attestor', { cluster: imagePolicy(SIGNED, keyless) }],
    ['with a Vault key', { cluster: imagePolicy(SIGNED, '{key: {kms: "hashivault://release"}}') }],
    ['that ignores failures', { cluster: `${imagePolicy(SIGNED)}\n  failurePolicy: Ignore` }],
    ['beside an answer for every webhook', { answers: '"*": allow' }],
    ['on a pinned image', { object: POD.replace(':1.4.2', `@sha256:${'a'.repeat(64)}`) }],
  ])('%s is left to simulate', async (_, state) => {
    expect(await shown({ cluster: imagePolicy(SIGNED), ...state })).toMatchObject({
      headline: 'Undecided',
      html: expect.stringContaining('Use countersign simulate to evaluate'),
    })
  })

  test('is evaluated among so many that the webhooks have a short name', async () => {
    const rename = (at: number) =>
      imagePolicy(at === 7 ? 'false' : 'true').replace('signed', `${'x'.repeat(200)}-${at}`)
    const cluster = Array.from({ length: 40 }, (_, at) => rename(at)).join('\n---\n')
    const object = POD.replace('registry.', 'other.')
    const { simulations } = await evaluate({ object, cluster })
    expect(simulations[0]?.result.status.message).toContain('x-7 failed')
  })

  test('admits an image that it does not cover', async () => {
    const object = POD.replace('registry.', 'other.')
    expect((await shown({ object, cluster: imagePolicy(SIGNED) })).headline).toBe('Admitted')
  })
})
