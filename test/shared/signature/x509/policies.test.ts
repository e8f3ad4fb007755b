import { expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import {
  ANY_POLICY,
  commonName,
  inhibitAnyPolicy,
  type Level,
  mapPolicies,
  mintChain,
  policies,
  policyConstraints,
  requirePolicy,
} from '#test/fakes/constraints.ts'
import { extension, NULL } from '#test/fakes/pki.ts'
import { verifyChain } from './setup.ts'

const [A, B] = ['1.2.3.1', '1.2.3.2']
const [a, b, any] = [policies(A), policies(B), policies(ANY_POLICY)]
const REQUIRE = requirePolicy(0)
const A_TO_B = mapPolicies([A, B])
const noMapping = (after: number) => policyConstraints({ require: 0, inhibitMapping: after })
/** A new key of the first intermediate. */
const renewal = (...extra: Uint8Array[]) => ({ subject: commonName('ca 1'), extra })
const lacks = (name: string, requirer = 'ca 1') =>
  `refused: the policy constraints of CN=${requirer} require an explicit policy, but CN=${name} has no certificate policy that its issuers allow`
const ANY_MAPPED = 'refused: the policy mappings of CN=ca 1 name anyPolicy, which is not allowed'

/** A policy under the arc 2.25, whose last number is a UUID. */
const UUID = der.element(0x06, Uint8Array.of(0x69, ...Array<number>(18).fill(0x81), 1))
const uuid = extension('2.5.29.32', der.sequence(der.sequence(UUID)), true)

const MANY = Array.from({ length: 12 }, (_, at) => `1.2.3.${at}`)
const tangle = [
  REQUIRE,
  policies(...MANY),
  mapPolicies(...MANY.flatMap((from) => MANY.map((to) => [from, to] as const))),
]

test.each<[string, belowRoot: Level[], string]>([
  ['policies may differ if none is required', [[a], [b]], 'found'],
  ['a required policy is met', [[REQUIRE, a], [policies(B, A)]], 'found'],
  ['another policy does not meet it', [[REQUIRE, a], [b]], lacks('leaf')],
  ['no policy does not meet it', [[REQUIRE, a], []], lacks('leaf')],
  ['it need not be critical', [[policyConstraints({ require: 0 }, false), a], []], lacks('leaf')],
  ['it also needs a policy in the CAs above', [[], [REQUIRE, a], [a]], lacks('ca 1', 'ca 2')],
  ['a leaf can require a policy', [[a], [REQUIRE, b]], lacks('leaf', 'leaf')],
  ['a requirement may begin after the leaf', [[requirePolicy(2)], []], 'found'],
  ['a requirement may begin at the leaf', [[requirePolicy(2), a], [a], []], lacks('leaf')],
  ['a renewal does not count towards it', [[requirePolicy(2)], renewal(), []], 'found'],
  ['a lower CA cannot lift it', [[REQUIRE, a], [requirePolicy(9), a], []], lacks('leaf')],
  ['anyPolicy in a CA allows every policy', [[REQUIRE, any], [b]], 'found'],
  ['anyPolicy passes on only what is expected', [[REQUIRE, a], [any], [b]], lacks('leaf')],
  ['anyPolicy can be inhibited', [[REQUIRE, any, inhibitAnyPolicy(0)], [any]], lacks('leaf')],
  ['it holds until it is inhibited', [[REQUIRE, a, inhibitAnyPolicy(1)], [any], [a]], 'found'],
  ['it ends when it is inhibited', [[REQUIRE, a, inhibitAnyPolicy(1)], [a], [any]], lacks('leaf')],
  ['it holds in a renewal', [[REQUIRE, a, inhibitAnyPolicy(0)], renewal(any), [a]], 'found'],
  ['a mapped policy is valid', [[REQUIRE, a, A_TO_B], [b]], 'found'],
  ['a mapping replaces its policy', [[REQUIRE, a, A_TO_B], [a]], lacks('leaf')],
  ['a mapping needs a valid policy', [[REQUIRE, policies('1.2.9'), A_TO_B], [b]], lacks('leaf')],
  ['mappings can be inhibited', [[noMapping(0), a], [a, A_TO_B], [policies(A, B)]], lacks('leaf')],
  ['they hold until they are inhibited', [[noMapping(1), a], [a, A_TO_B], [b]], 'found'],
  ['they end when they are inhibited', [[noMapping(1), a], [a], [a, A_TO_B], [b]], lacks('leaf')],
  [
    'a renewal does not bring that nearer',
    [[noMapping(1), a], renewal(a), [a, A_TO_B], [b]],
    'found',
  ],
  ['anyPolicy may not be mapped', [[mapPolicies([ANY_POLICY, A])], []], ANY_MAPPED],
  ['nothing may be mapped to anyPolicy', [[mapPolicies([A, ANY_POLICY])], []], ANY_MAPPED],
  ['a policy may be a UUID', [[REQUIRE, uuid], [uuid]], 'found'],
  ['every policy may map to every other', [...Array<Level>(8).fill(tangle), [a]], 'found'],
  [
    'malformed policies do not matter if none is required',
    [[], [extension('2.5.29.32', NULL)]],
    'found',
  ],
  [
    'a malformed constraint is unsupported',
    [[extension('2.5.29.36', NULL)], []],
    'unsupported: extension 2.5.29.36 of CN=ca 1 cannot be read: policyConstraints has tag 0x5 where tag 0x30 is expected',
  ],
])('%s', async (_, levels, expected) => {
  expect(await verifyChain(mintChain([], ...levels))).toBe(expected)
})

test('the policy constraints of the anchor do not count, as in cosign', async () => {
  expect(await verifyChain(mintChain([REQUIRE, a], [b]))).toBe('found')
})
