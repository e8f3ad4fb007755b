import { MIGRATE_SAYS } from '#test/sentences/scan.ts'
import { type Manifest, toWorkload } from './objects.ts'
import { matching } from './policies.ts'
import { deny, template, toTable } from './table.ts'

/** An object on which a rule and its translation differ, and the note that says so. */
interface Difference {
  name: string
  rule: object
  exception?: object
  object: Omit<Manifest, 'metadata'> & { metadata?: object }
  verdicts: { kyverno: string; policy: string }
  note: string
}

const STRICTER = { kyverno: 'admitted', policy: 'denied' }
const HOST = "request.object.metadata.annotations.host || ''"
const OTHER = "request.object.metadata.annotations.other || ''"
const NOT_WILDCARDS = MIGRATE_SAYS.notWildcards
const ANY_WILDCARD = MIGRATE_SAYS.anyWildcard

const annotated = (annotations: object) => toWorkload('Pod', 'web', template('1', { annotations }))
const widget = (spec: object) => ({ apiVersion: 'example.com/v1', kind: 'Widget', spec })
const ofWidgets = (validate: object) => ({
  match: matching({ kinds: ['example.com/v1/Widget'] }),
  validate,
})

export const DIFFERENCES: readonly Difference[] = [
  {
    name: 'an allow list admits no wildcard',
    rule: { validate: deny(HOST, 'AnyNotIn', ['shop.example.com']) },
    object: annotated({ host: '*.example.com' }),
    verdicts: STRICTER,
    note: NOT_WILDCARDS,
  },
  {
    name: 'a block list denies every wildcard',
    rule: { validate: deny(HOST, 'AnyIn', ['shop.example.com']) },
    object: annotated({ host: '*.example.org' }),
    verdicts: STRICTER,
    note: ANY_WILDCARD,
  },
  {
    name: 'a precondition holds for every wildcard',
    rule: { preconditions: deny(HOST, 'AnyIn', ['shop']).deny.conditions, validate: { deny: {} } },
    object: annotated({ host: 'l?b' }),
    verdicts: STRICTER,
    note: ANY_WILDCARD,
  },
  {
    name: 'an exception holds for no wildcard',
    rule: { validate: { deny: {} } },
    exception: {
      match: matching({ kinds: ['Pod'] }),
      conditions: deny(HOST, 'AnyIn', ['shop']).deny.conditions,
    },
    object: annotated({ host: '*' }),
    verdicts: STRICTER,
    note: NOT_WILDCARDS,
  },
  {
    name: 'a value does not equal a wildcard of the object',
    rule: { validate: deny(HOST, 'NotEquals', `{{ ${OTHER} }}`) },
    object: annotated({ host: 'shop', other: 's*' }),
    verdicts: STRICTER,
    note: NOT_WILDCARDS,
  },
  {
    name: 'two spellings of a duration differ',
    rule: { validate: deny(HOST, 'NotEquals', `{{ ${OTHER} }}`) },
    object: annotated({ host: '60s', other: '1m' }),
    verdicts: STRICTER,
    note: MIGRATE_SAYS.asText,
  },
  {
    name: 'a role may have a wildcard that RBAC does not read',
    rule: {
      match: matching({ kinds: ['Role'] }),
      validate: deny('request.object.rules[].verbs[]', 'AnyIn', ['get']),
    },
    object: {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'Role',
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['g?t'] }],
    },
    verdicts: { kyverno: 'denied', policy: 'admitted' },
    note: MIGRATE_SAYS.rbacWildcards,
  },
  {
    name: 'a field without a schema or a plural name is no list',
    rule: ofWidgets({ pattern: { spec: { size: 'small' } } }),
    object: widget({ size: ['small'] }),
    verdicts: STRICTER,
    note: MIGRATE_SAYS.deniesList('spec.size'),
  },
  {
    name: 'a field without a schema has the type that the rule expects',
    rule: ofWidgets({
      foreach: [
        { list: 'request.object.spec.hosts', ...deny("contains(element, '*')", 'Equals', true) },
      ],
    }),
    object: widget({ hosts: 'shop' }),
    verdicts: STRICTER,
    note: 'spec.hosts[] is a string',
  },
]

/** The request at the position of a row has that row's object. */
export const DIFFERENT = toTable(
  DIFFERENCES.map(({ name, rule, exception }) => [name, rule, exception ? { exception } : {}]),
  DIFFERENCES.map(({ object }, at) => ({
    object: {
      ...object,
      metadata: { ...object.metadata, name: `o${at}`, namespace: 'shop' },
    } as Manifest,
  })),
)
