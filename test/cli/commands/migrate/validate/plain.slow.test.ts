import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { MIGRATE_SAYS } from '#test/sentences/scan.ts'
import {
  denyIf,
  is,
  kinds,
  objectOf,
  oldException,
  oldPolicy,
  pod,
  type Request,
  translated,
  widget,
} from './setup.ts'

/** A rule, its one note if it has any, and what its policy admits and denies. */
type Row = [
  name: string,
  documents: object | object[],
  note: string | undefined,
  admitted: Request[],
  denied: Request[],
]

const HOST = "{{ request.object.metadata.annotations.host || '' }}"
const OTHER = "{{ request.object.metadata.annotations.other || '' }}"
const NOT_WILDCARDS = `${MIGRATE_SAYS.stricter}, because ${MIGRATE_SAYS.notWildcards} here`
const ANY_WILDCARD = `so here ${MIGRATE_SAYS.anyWildcard}`

const deny = (...all: object[]) => oldPolicy(denyIf(...all))
const hosts = (...all: string[]) => all.map((host) => pod({}, { annotations: { host } }))
const pair = (host: string, other: string) => pod({}, { annotations: { host, other } })
const labelled = (app: string) => pod({}, { labels: { app } })
const roles = (...all: string[]) =>
  all.map((resource) =>
    objectOf('rbac.authorization.k8s.io/v1', 'Role', {
      rules: [{ verbs: ['get'], resources: [resource] }],
    }),
  )
const ofWidgets = (validate: object, spec = {}) =>
  oldPolicy(validate, { match: kinds('Widget') }, spec)
const widgets = (field: string, ...values: unknown[]) =>
  values.map((value) => widget({ [field]: value }))

const NO_STARS = {
  foreach: [
    {
      list: 'request.object.spec.hosts',
      ...denyIf(is("{{ contains(element, '*') }}", 'Equals', true)),
    },
  ],
}
const IGNORE = { failurePolicy: 'Ignore' }

// biome-ignore format: one row per line
test.each<Row>([
  ['an allow list admits no wildcard', deny(is(HOST, 'AnyNotIn', ['a.example.com', 'b*'])), NOT_WILDCARDS, hosts('a.example.com', 'big'), hosts('*.example.com', '*', 'c')],
  ['a block list denies every wildcard', deny(is(HOST, 'AnyIn', ['a.example.com'])), ANY_WILDCARD, [pod(), ...hosts('c')], hosts('a.example.com', '*.example.com', 'c?')],
  ['a required member is no wildcard', deny(is(['a'], 'AllNotIn', '{{ request.object.spec.containers[].image }}')), NOT_WILDCARDS, [pod({ containers: [{ name: 'a', image: 'a' }] })], [pod({ containers: [{ name: 'a', image: '*' }] })]],
  ['a precondition holds for every wildcard', oldPolicy({ deny: {} }, { preconditions: [is(HOST, 'AnyIn', ['a'])] }), ANY_WILDCARD, hosts('b'), hosts('a', '?', 'b*')],
  ['a negated precondition spares no wildcard', oldPolicy({ deny: {} }, { preconditions: [is(HOST, 'AnyNotIn', ['a'])] }), NOT_WILDCARDS, hosts('a'), hosts('b', '*')],
  ['an exception holds for no wildcard', [oldPolicy({ deny: {} }), oldException({ match: kinds('Pod'), conditions: { all: [is(HOST, 'AnyIn', ['true'])] } })], NOT_WILDCARDS, hosts('true'), hosts('*', 'false')],
  ['a negated exception holds for no wildcard', [oldPolicy({ deny: {} }), oldException({ match: kinds('Pod'), conditions: { all: [is(HOST, 'AnyNotIn', ['a'])] } })], ANY_WILDCARD, hosts('b'), hosts('a', '*')],
  ['two values that must differ have no wildcard', deny(is(HOST, 'Equals', OTHER)), ANY_WILDCARD, [pair('a', 'b')], [pair('a', 'a'), pair('a', '*'), pair('60s', '1m')]],
  ['a role is denied for the wildcards of RBAC', oldPolicy(denyIf(is('{{ request.object.rules[].resources[] }}', 'AnyIn', ['nodes/proxy'])), { match: kinds('Role') }), MIGRATE_SAYS.rbacWildcards, roles('nodes', '*/scale', 'n?des/proxy'), roles('nodes/proxy', '*', '*/proxy')],
  ['a role does not pass an allow list with a wildcard', oldPolicy(denyIf(is('{{ request.object.rules[].resources[] }}', 'AnyNotIn', ['pods'])), { match: kinds('Role') }), NOT_WILDCARDS, roles('pods'), roles('*', 'nodes')],
  ['a label cannot hold a wildcard', deny(is("{{ request.object.metadata.labels.app || '' }}", 'AnyIn', ['a'])), undefined, [labelled('b')], [labelled('a')]],
  ['a wildcard of the rule beside a variable', deny(is(HOST, 'NotEquals', '*.{{ request.namespace }}.example.com')), undefined, hosts('a.shop.example.com'), [pod(), ...hosts('a.lab.example.com', '10')]],
  ['a wildcard of the rule in a key', deny(is('{{ request.namespace }}-*', 'AnyIn', ['shop-a'])), undefined, [pod({}, { namespace: 'lab' })], [pod()]],
  ['a label equals a name as text', oldPolicy({ pattern: { metadata: { labels: { app: '{{ request.namespace }}' } } } }), `${MIGRATE_SAYS.stricter}, ${MIGRATE_SAYS.asText}`, [labelled('shop')], [pod(), labelled('lab'), pod({}, { namespace: '1', labels: { app: '01' } })]],
  ['a field without a schema is one value', ofWidgets({ pattern: { spec: { size: '?*' } } }), MIGRATE_SAYS.deniesList('spec.size'), widgets('size', 'a', 1, true), [widget({}), ...widgets('size', '', null, {}, ['a'])]],
  ['another type is denied where errors admit', ofWidgets({ pattern: { spec: { size: '?*' } } }, IGNORE), MIGRATE_SAYS.deniesList('spec.size'), widgets('size', 'a', 1), widgets('size', '', null, {}, ['a'])],
  ['a list still meets a conditional anchor', ofWidgets({ pattern: { spec: { '(size)': '?*', 'X(cheap)': 'null' } } }), undefined, [widget({ size: {}, cheap: true }), widget({ size: ['a'] })], [widget({ size: ['a'], cheap: true })]],
  ['the types of a loop follow from the rule', ofWidgets(NO_STARS), `${MIGRATE_SAYS.otherTypes}: spec.hosts[] is a string`, [widget({}), ...widgets('hosts', [], ['a'])], [widget('a'), ...widgets('hosts', ['*'], '*', 'a', [['*']], [1], { a: 'b' })]],
  ['other types than those are denied where errors admit', ofWidgets(NO_STARS, IGNORE), 'types other than these', widgets('hosts', ['a']), widgets('hosts', ['*'], '*', [['*']])],
])('%s', async (_, documents, note, admitted, denied) => {
  const { omitted, notes, policies, decide } = await translated([documents].flat())
  const differences = notes.filter(({ message }) => /stricter|denies|RBAC/.test(message))
  expect(omitted).toEqual([])
  expect(differences.map(({ message }) => message)).toEqual(note ? [expect.stringContaining(note)] : [])
  expect(await decide(admitted)).toEqual(admitted.map(() => 'admitted'))
  expect(await decide(denied)).not.toContain('admitted')

  const text = await readFile(policies[0]?.file ?? '', 'utf8')
  expect(text.replaceAll('\n#  ', '')).toContain(note ?? '')
  expect(text).not.toMatch(/flatten|\\Q/)
})

test('a wildcard in the middle of a text matches its variables literally', async () => {
  const { decide } = await translated([deny(is(HOST, 'NotEquals', `a*-${OTHER}-?`))])
  const requests = [
    pair('ab-c.d-1', 'c.d'),
    pair('ab-cxd-1', 'c.d'),
    pair('ab-c-1', String.raw`\E.*`),
  ]
  expect((await decide(requests)).map((said) => said === 'admitted')).toEqual([true, false, false])
})

test('the types are tested once, in a validation of their own', async () => {
  const { written } = await translated([ofWidgets({ ...NO_STARS, allowExistingViolations: false })])
  expect(written[0].spec.validations).toMatchObject([
    { message: 'A field has another type than the rule expects: spec.hosts[] is a string.' },
    { expression: "object.?spec.?hosts.orValue([]).all(host, !host.contains('*'))" },
  ])
})

const field = (name: string) => `request.object.spec.box.${name}`

test.each([
  [
    'has no translation for its inferred types',
    {
      any: [
        is(`{{ to_array(${field('name')} || '') }}`, 'AnyIn', ['é', 'false', 'null']),
        is(`{{ ${field('size')} || 'web-1' }}`, 'NotEquals', 'web'),
      ],
      all: [is(`{{ length(${field('name')}) }}`, 'LessThan', 1)],
    },
    { name: '' },
  ],
  [
    'fails only for another type than it expects',
    { all: [is(`{{ length(${field('names')} || '') }}`, 'Equals', true)] },
    { names: 1 },
  ],
])('a rule that %s is still translated', async (_, conditions, box) => {
  const { omitted, decide } = await translated([ofWidgets({ deny: { conditions } })], '1.17')
  expect(omitted).toEqual([])
  expect(await decide([widget({ box })])).toEqual([expect.stringContaining('failed')])
})

test('an old object that only the stricter policy denies can be updated', async () => {
  const { decide } = await translated([deny(is(HOST, 'AnyNotIn', ['a.example.com']))])
  const [old] = hosts('*.example.com')
  const object = { ...old, metadata: { ...old?.metadata, labels: { app: 'web' } } }
  expect(await decide([{ oldObject: old, object }] as Request[])).toEqual(['admitted'])
})
