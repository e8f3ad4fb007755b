import { describe, expect, test } from 'vitest'
import { callFor, requestFor, said } from '#test/fakes/world.ts'
import { blobOf, handedOver, STRICT, urls, validate } from './seal-setup.ts'
import { attested, policy, useWorld, world } from './setup.ts'

useWorld()

describe('what the seal carries', () => {
  test.each([
    { mode: 'verify', options: {} },
    { mode: 'deny', options: STRICT },
  ])('a payload takes one blob, by its digest (onMissing: $mode)', async ({ options }) => {
    const one = await attested()
    const { final, fresh } = await handedOver(one, policy(), options)
    expect(said(await validate(fresh, final))).toBe('admitted')
    expect(urls()).toEqual([`/blobs/${blobOf(one)}`])
  })

  test('a payload in a bundle takes one call too', async () => {
    const one = await attested({ layout: 'dsse' })
    const { final, fresh } = await handedOver(one, policy())
    expect(said(await validate(fresh, final))).toBe('admitted')
    expect(urls()).toHaveLength(1)
  })

  test('an instance that has cached the payload makes no call', async () => {
    const one = await attested()
    const { final, warm } = await handedOver(one, policy())
    expect(said(await validate(warm, final))).toBe('admitted')
    expect(urls()).toEqual([])
  })

  test.each([
    { mode: 'verify', options: {} },
    { mode: 'deny', options: STRICT },
  ])(
    'a sealed blob that is gone denies, and no other is looked for (onMissing: $mode)',
    async ({ options }) => {
      const one = await attested()
      const { final, fresh } = await handedOver(one, policy(), options)
      world.registry.repositories.get(one.target.repository)?.blobs.delete(blobOf(one))
      expect(said(await validate(fresh, final))).toMatch(
        /^Policy built error: could not verify image \S+ \(failed to get payload: .*does not exist\); the image is in container c0$/,
      )
      expect(urls()).toEqual([
        expect.stringContaining('/blobs/'),
        expect.stringContaining('/tags/list'),
      ])
    },
  )

  test('a reinvoked mutate leaves the seal unchanged', async () => {
    const one = await attested()
    const { final, fresh } = await handedOver(one, policy())
    expect((await fresh.mutate(requestFor(final), callFor())).patch).toEqual([])
  })
})
