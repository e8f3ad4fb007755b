import { describe } from 'vitest'
import { oneIn, pairWith, testVariants } from '#test/runner/variants.ts'
import { useWorld } from '../../engine/attestations/setup.ts'
import {
  ADMITTED,
  COPIED,
  DENIED,
  expectVerdict,
  FAILED,
  failed,
  hour,
  PASSED,
  passed,
  pushBoth,
  pushBundles,
  pushTags,
  type Result,
  type Row,
  TIED,
} from './newest-fixtures.ts'
import { useOrigin } from './setup.ts'

useWorld()
useOrigin()

const UNSIGNED_DATE = 'only an unsigned annotation'

const LAYOUTS = [
  ['.att tags', pushTags],
  ['bundles', pushBundles],
] as const

describe.each(LAYOUTS)('with attestations in %s', (_, push) => {
  // biome-ignore format: one row for each case
  testVariants<Row>([
    ...COPIED,
    ['a pass that is attested in both admits', [passed()], [passed()], ADMITTED],
    ['the order of members makes no other result', [passed({ run: 1 })], [{ predicate: { run: 1, result: 'PASSED' } }], ADMITTED],
    ['a failure after the pass was attested again denies', [passed()], [passed(), failed()], DENIED],
    ['results that were added in both are tied', [PASSED, failed({ run: 1 })], [PASSED, passed({ run: 2 })], TIED],
    ["the copy's own failure is not taken for the origin's old one", [failed(), passed()], [failed()], TIED],
    ["the origin's second failure is not taken for its first", [FAILED, failed()], [FAILED, passed()], TIED],
    ['an outdated copy does not hide that the origin has failed again', [FAILED, PASSED, failed()], [FAILED, PASSED], DENIED],
    ["a stranger's attestation orders nothing", [FAILED], [{ ...failed(), by: 'other' }, PASSED], TIED],
    ['a date at the origin alone orders nothing', [passed({ timeVerified: hour(1) })], [FAILED], TIED],
    ['a date at the copy alone orders nothing', [FAILED], [passed({ timeVerified: hour(1) })], TIED],
    ["the copy's order decides between equal dates", [passed({ timeVerified: hour(1) })], [passed({ timeVerified: hour(1) }), failed({ timeVerified: hour(1) })], DENIED],
    ['signed dates come before any order', [failed({ timeVerified: hour(2) })], [failed({ timeVerified: hour(2) }), passed({ timeVerified: hour(1) })], DENIED],
  ], pairWith(LAYOUTS, LAYOUTS.find((each) => each[1] === push), 3))('%s', async (_, atOrigin, atCopy, says) => {
    await expectVerdict((await pushBoth(push, atOrigin, atCopy)).copy, says)
  })
})

describe('with bundles that have only an unsigned date', () => {
  const at = (created: number, result: Result) => ({ ...result, created })
  const [FIRST_PASS, FIRST_FAILURE] = [at(1, PASSED), at(1, FAILED)]

  // biome-ignore format: one row for each case
  testVariants<Row>([
    ['a later failure at the copy denies', [FIRST_PASS], [FIRST_PASS, at(2, FAILED)], DENIED],
    ['a later pass at the copy admits', [FIRST_FAILURE], [FIRST_FAILURE, at(2, PASSED)], ADMITTED],
    ["the origin's later date counts", [at(2, FAILED)], [FIRST_PASS], DENIED],
    ["the copy's later date is not enough", [FIRST_FAILURE], [at(2, PASSED)], UNSIGNED_DATE],
    ['a new date brings no old pass back', [FIRST_PASS, at(2, FAILED)], [at(2, FAILED), at(3, PASSED)], UNSIGNED_DATE],
    ['a date at the origin alone orders nothing', [FIRST_PASS], [FAILED], TIED],
  ], oneIn(3))('%s', async (_, atOrigin, atCopy, says) => {
    await expectVerdict((await pushBoth(pushBundles, atOrigin, atCopy)).copy, says)
  })
})
