import { describe, expect, test } from 'vitest'
import { callFor, patched, podWith, requestFor, said } from '#test/fakes/world.ts'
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
const RELEASE = `${attestedBy('release')} > 0`
const AUDIT = `${attestedBy('audit')} > 0`

describe.each([
  ['verify', {}],
  ['deny', ONLY_SEALS],
])('under onMissing: %s, extractPayload', (_, options) => {
  test.each([
    ['reads the later of two calls', [AUDIT, RELEASE, PASSED], 'admitted'],
    ['does not read the earlier', [RELEASE, AUDIT, PASSED], '403'],
    ['reads a call that is made again', [RELEASE, AUDIT, RELEASE, PASSED], 'admitted'],
    ['reads the first of a list', [AUDIT, passedBy('other', 'release', 'audit')], 'admitted'],
    ['does not read the second of a list', [RELEASE, passedBy('audit', 'release')], '403'],
    [
      'keeps the payload after a call that verifies nothing',
      [RELEASE, `${attestedBy('other')} >= 0`, PASSED],
      'admitted',
    ],
    ['ignores a call that is not made', [`${AUDIT} || ${RELEASE}`, PASSED], '403'],
    [
      'reads a call that is made for a missing signature',
      [AUDIT, `${signedBy('other')} > 0 || ${RELEASE}`, PASSED],
      'admitted',
    ],
    [
      'is inconclusive after a call that is',
      [RELEASE, `${attestedBy('retired')} > 0 || true`, PASSED],
      '503',
    ],
  ])('%s', async (_, conditions, expected) => {
    const one = await pushTested(RESULTS)
    expect(await decideTwice(withConditions(conditions), [one], options)).toBe(expected)
  })

  test('is not changed by the second use of a variable', async () => {
    const spec = { variables: [{ name: 'released', expression: forAll(RELEASE) }] }
    const text = withConditions(['variables.released', AUDIT, 'variables.released', PASSED], spec)
    expect(await decideTwice(text, [await pushTested(RESULTS)], options)).toBe('403')
  })
})

describe('a seal that was made before the object got its label', () => {
  const IS_PROD = '"prod" in object.metadata.?labels.orValue({})'

  test.each([
    ['verify', {}, /failed: no 1/],
    ['deny', ONLY_SEALS, /sealed no result/],
  ])('does not choose the payload under onMissing: %s', async (_, options, message) => {
    const text = withConditions([`${IS_PROD} && ${AUDIT} || ${RELEASE}`, PASSED])
    const engine = await world.engine([text], options)
    const pod = podWith([(await pushTested(RESULTS)).pinned])
    const final = patched(pod, await engine.mutate(requestFor(pod), callFor()))
    expect(said(await engine.validate(requestFor(final), callFor()))).toBe('admitted')
    const metadata = { ...Object(final.metadata), labels: { prod: 'true' } }
    const labelled = requestFor({ ...final, metadata })
    expect(said(await engine.validate(labelled, callFor()))).toMatch(message)
  })
})

test('a policy that wants the tests of two teams admits an image that both have passed', async () => {
  const text = withConditions([passedBy('release'), passedBy('audit')])
  expect(await decideTwice(text, [await pushTested({ release: 'PASSED', audit: 'PASSED' })])).toBe(
    'admitted',
  )
})

test('a policy with a key that cannot be read admits an image that does not need it', async () => {
  const sum = `${signedBy('retired')} + ${signedBy('release')} > 0`
  const text = withConditions([sum, passedBy('release', 'retired')])
  expect(await decideTwice(text, [await pushTested({ release: 'PASSED' })])).toBe('admitted')
})
