import { describe, expect, test } from 'vitest'
import { admit, podWith, said } from '#test/fakes/world.ts'
import { image, useWorld } from '../attestations/setup.ts'
import {
  admitAfterSecond,
  asPrinted,
  forAll,
  SIGNATURES,
  signed,
  warmUp,
  withFour,
} from './several-attestors-setup.ts'

useWorld()

describe('a known signature that passes the policy', () => {
  test.each([
    ['admits a signed one', signed, true],
    ['denies an unsigned one', image, false],
  ])('says nothing about a second image, and %s', async (_, push, isAllowed) => {
    const [one, second] = [await signed(), await push()]
    const engine = await warmUp(withFour(asPrinted(SIGNATURES)), one)
    const { validated } = await admit(engine, podWith([one.pinned, second.pinned]))
    expect(validated.allowed).toBe(isAllowed)
  })
})

describe('a second signature that comes while the first is cached', () => {
  test.each([
    ['fails a policy that wants exactly one', `${SIGNATURES} == 1`, false],
    [
      'fails a block list',
      `${SIGNATURES} > 0 && verifyImageSignatures(image, [attestors.other]) == 0`,
      false,
    ],
  ])('%s', async (_, condition, isAllowed) => {
    expect((await admitAfterSecond(forAll(condition))).allowed).toBe(isAllowed)
  })
})

test('a known signature does not hide an attestor whose expression gives no key', async () => {
  const one = await signed()
  const text = withFour(asPrinted(SIGNATURES), { expression: 'object.metadata.name' })
  const { validated } = await admit(await warmUp(text, one), podWith([one.pinned]))
  expect(said(validated)).toContain('attestor idle cannot be used')
})
