import { describe, expect, test } from 'vitest'
import { COUNT, refer, referrer, text } from './notary-setup.ts'
import { image, useWorld, verdict } from './setup.ts'

useWorld()

describe('referrers with Notary Project signatures of their own', () => {
  test('count, and the payload is the layer', async () => {
    const one = await image()
    await refer(one)
    expect(await verdict(text(), one)).toBe('admitted')
  })

  test('whose layer is not JSON count, but reading the payload is an error', async () => {
    const one = await image()
    await refer(one, referrer({}, 'not JSON'))
    expect(await verdict(text(`${COUNT} > 0`), one)).toBe('admitted')
    expect(await verdict(text(), one)).toMatch(
      /^Policy built error: could not verify image \S+ \(failed to get payload: failed to unmarshal json for attestation sbom: /,
    )
  })
})
