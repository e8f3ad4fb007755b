import { describe, expect, test } from 'vitest'
import { admit, podWith, said } from '#test/fakes/world.ts'
import { useWorld, world } from './setup.ts'
import {
  attestedBy,
  decideTwice,
  forAll,
  ONLY_SEALS,
  PASSED,
  passedBy,
  pushTested,
  signedBy,
  withConditions,
} from './teams-setup.ts'

useWorld()

const RESULTS = { release: 'PASSED', audit: 'FAILED' } as const
const EITHER = `${signedBy('release', 'retired')} > 0`
const RETIRED = `${signedBy('retired')} > 0`
const [RELEASE, AUDIT] = [`${attestedBy('release')} > 0`, `${attestedBy('audit')} > 0`]
const pushMany = (length: number) => Promise.all(Array.from({ length }, () => pushTested(RESULTS)))

describe.each([
  ['verify', {}],
  ['deny', ONLY_SEALS],
])('a key that cannot be read, under onMissing: %s', (_, options) => {
  const decide = async (conditions: string[]) =>
    decideTwice(withConditions(conditions), await pushMany(2), options)

  test.each([
    ['a payload after its count', [EITHER, passedBy('release')]],
    ['a payload before its count', [passedBy('release'), EITHER]],
    ['a payload in a later validation', [EITHER, RELEASE, PASSED]],
    ['a sum', [`${signedBy('retired')} + ${signedBy('release')} > 0`]],
    ['a count that is not monotone', [`${signedBy('release', 'retired')} in [1, 2]`]],
    ['a condition and its opposite', [`${RETIRED} || !(${RETIRED})`, RELEASE]],
    ['the payload of an earlier attestor of its list', [passedBy('release', 'retired')]],
    ['a payload that replaces its own', [`${attestedBy('retired')} >= 0`, passedBy('release')]],
    ['the second of two teams', [`${passedBy('retired')} || ${passedBy('release')}`]],
    [
      'any team of a list',
      [
        `[attestors.retired, attestors.release].exists(team, verifyAttestationSignatures(image, attestations.slsa, [team]) > 0 && ${PASSED})`,
      ],
    ],
  ])('does not keep an image out that passes with %s', async (_, conditions) => {
    expect(await decide(conditions)).toBe('admitted')
  })

  test.each([
    ['its signature is needed', [`${signedBy('release', 'retired')} > 1`]],
    ['its signature is forbidden', [`${signedBy('release', 'retired')} == 1`]],
    ['only a mixed case fails', [`${signedBy('retired')} == ${attestedBy('retired')}`, RELEASE]],
    ['it is first in the list of a payload', [passedBy('retired', 'release')]],
    ['its payload would be the last', [RELEASE, `${attestedBy('retired')} >= 0`, PASSED]],
    ['its signature would skip a verification', [AUDIT, `${RETIRED} || ${RELEASE}`, PASSED]],
    ['its signature would add a verification', [RELEASE, `${RETIRED} && ${AUDIT} || true`, PASSED]],
    [
      'its payload would skip a verification',
      [`${passedBy('retired')} && ${AUDIT} || ${RELEASE}`, PASSED],
    ],
    [
      'its payload would choose a branch',
      [
        `${attestedBy('retired')} >= 0 && (${PASSED} == (${RELEASE}) ? ${AUDIT} : true) || true`,
        PASSED,
      ],
    ],
  ])('leaves the verdict open if %s', async (_, conditions) => {
    expect(await decide(conditions)).toBe('503')
  })

  test.each([
    ['a failed test', [EITHER, passedBy('audit')]],
    ['a later validation', [RETIRED, passedBy('audit')]],
    ['a validation after its own payload', [passedBy('retired'), passedBy('audit')]],
    ['a count that it cannot reach', [`${signedBy('retired')} + ${signedBy('other')} > 1`]],
  ])('does not make an outage of %s', async (_, conditions) => {
    expect(await decide(conditions)).toBe('403')
  })
})

test('the denial names the validation that fails whatever an unreadable key says', async () => {
  const engine = await world.engine([withConditions([RETIRED, passedBy('audit')])])
  const { validated } = await admit(engine, podWith([(await pushTested(RESULTS)).pinned]))
  expect(said(validated)).toMatch(/^Policy built failed: no 1/)
})

test('the payload of an unreadable key may decide when a variable verifies', async () => {
  const spec = { variables: [{ name: 'released', expression: forAll(RELEASE) }] }
  const early = `(${attestedBy('retired')} > 0 && (${PASSED} ? variables.released : true)) || true`
  const text = withConditions([early, AUDIT, 'variables.released', PASSED], spec)
  expect(await decideTwice(text, await pushMany(1))).toBe('503')
})

test.each([
  ['a payload', 10, [EITHER, passedBy('release')], 'admitted'],
  ['a payload', 11, [EITHER, passedBy('release')], '503'],
  ['a sum', 12, [`${signedBy('retired')} + ${signedBy('release')} > 0`], 'admitted'],
])('beside an unreadable key, a policy with %s and %i images', async (_, count, conditions, is) => {
  expect(await decideTwice(withConditions(conditions), await pushMany(count))).toBe(is)
})

test('cases that use up the budget take no evidence from an image that passes', async () => {
  const costly = 'lists.range(8000).all(n, n >= 0)'
  const text = withConditions([costly, `${RETIRED} || ${signedBy('release')} == 1`])
  expect(await decideTwice(text, await pushMany(6))).toBe('admitted')
})
