import { expect, test } from 'vitest'
import { repeatsPredicateType } from '#shared/tools/migrate/policy-controller/authorities.ts'
import { PROVENANCE } from '#test/fakes/github.ts'

const REPEATED = `predicateType: "${PROVENANCE}"`
const cue = (data: string, more = {}) => ({ policy: { type: 'cue', data, ...more } })

test.each<[string, { policy: object; predicateType?: string }, boolean]>([
  ['the type', cue(`${REPEATED}\n`), true],
  ['the type among comments', cue(`// a\n\n"predicateType": "${PROVENANCE}", // b\r\n`), true],
  ['the URI of an alias', { ...cue(REPEATED), predicateType: 'slsaprovenance1' }, true],
  [
    'an alias',
    { ...cue('predicateType: "slsaprovenance1"'), predicateType: 'slsaprovenance1' },
    false,
  ],
  ['another type', cue('predicateType: "https://spdx.dev/Document"'), false],
  ['a second line', cue(`${REPEATED}\npredicate: ok: true`), false],
  ['a second field on the line', cue(`${REPEATED}, predicate: ok: true`), false],
  ['a conjunction', cue(`${REPEATED} & =~"v2"`), false],
  ['a ConfigMap beside it', cue(REPEATED, { configMapRef: { name: 'more' } }), false],
  ['the label rego', cue(REPEATED, { type: 'rego' }), false],
])('CUE with %s (%#)', (_, { policy, predicateType = PROVENANCE }, isTranslated) => {
  expect(repeatsPredicateType(policy, predicateType)).toBe(isTranslated)
})
