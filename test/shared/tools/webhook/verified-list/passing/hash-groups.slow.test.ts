import { expect, test } from 'vitest'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { subjectOf } from '../setup.ts'
import { exception, excused, matching, named, rule } from './documents.ts'

const CONTAINERS =
  "object.spec.containers.all(c, !c.image.endsWith(':latest') && c.?env.orValue([]).all(e, e.name != 'A'))"
const PAIRS =
  'object.spec.containers.all(a, object.spec.containers.all(b, a.image.startsWith(b.name)))'
const IN_SHOP = "object.metadata.labels.team == 'shop'"

/** These have most of what a copy can have. */
const POLICIES = [
  rule('variables.a', { ...named('variables', CONTAINERS), ...matching({ operations: ['*'] }) }),
  rule('object.spec.securityContext.runAsUser > 0', {}, 'q'),
  rule("request.userInfo.username != 'a'", {}, 'r'),
]

const EXCEPTIONS = [
  exception(IN_SHOP, { expiresAt: '2099-01-01T00:00:00Z' }),
  exception("!object.spec.containers.exists(c, c.name == 'a')", {}, 'q'),
  exception("object.metadata.generateName.startsWith('a')", { allowedValues: ['a'] }, 'r'),
]

/** A policy without autogen, so that each further character makes the copy one longer. */
const long = (chars: number) =>
  rule(
    `object.metadata.name != '${'a'.repeat(chars)}'`,
    { autogen: { podControllers: { controllers: ['none'] } } },
    'z',
  )

const withLongException = (chars: number) => [
  ...POLICIES,
  ...EXCEPTIONS,
  long(0),
  exception(`request.namespace == '${'a'.repeat(chars)}'`, {}, 'z'),
]

/** Its copy now has the long variable once, and had it twice. */
const MIGRATED = rule(
  '',
  {
    ...excused(
      { existingViolation: `object.metadata.name == '${'a'.repeat(35_000)}'` },
      'has(object.spec.a) || variables.existingViolation',
      'has(object.spec.b) || variables.existingViolation',
    ),
    autogen: { podControllers: { controllers: ['none'] } },
  },
  'z',
)

const FIRST_THREE = 'd4b496815226d3db1af0'
const ALL_FOUR = '9ec444de96e49b8d90dc'

// 0.10.0 has given these hashes under `defaults: "0.10"`. Each pair of rows stands on both sides of a limit of its groups.
// biome-ignore format: one row per line
test.each<[string, object[], string[]]>([
  ['policies that just fit together', [...POLICIES, long(67_543)], ['40596553fa2a2665fdb5']],
  ['the same with one more character', [...POLICIES, long(67_544)], [FIRST_THREE, 'dbcb4a97ad4210923855']],
  ['exceptions that just fit together', withLongException(40_339), [ALL_FOUR]],
  ['the same with one more character', withLongException(40_340), [FIRST_THREE, 'de1014c6416eff329b4d']],
  ['a policy that was too long with its exception', withLongException(60_000), [ALL_FOUR]],
  ['policies that are too costly together', [...POLICIES, rule(PAIRS, {}, 's')], [FIRST_THREE, '89044f9fb515ca52c19d']],
  ['a migrated rule that was too long to join them', [...POLICIES, MIGRATED], [FIRST_THREE, 'f40612c3117ccf5b3202']],
])('the webhooks ask for the same policies as those of 0.10.0, for %s', async (_, documents, hashes) => {
  const { passing } = await findVerifiedLists(await subjectOf(documents))
  expect(passing.map(({ hash }) => hash.slice(0, 20))).toEqual(hashes)
})
