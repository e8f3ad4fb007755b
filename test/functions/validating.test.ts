import { describe, expect, test } from 'vitest'
import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { createRelease } from './stale-webhooks-setup.ts'
import { documents, ONE, post, signed, unsigned, useImages, world } from './validating-setup.ts'

useImages()

const NOT_ONE = 'Policy rule failed: not one'
const NOT_SIGNED = 'Policy rule failed: not signed by release'

describe('an image policy and a ValidatingPolicy of the same name', () => {
  test('answer on their own routes, and mutate has none for the latter', async () => {
    const release = await createRelease(world, documents())
    const rule = `rule/${await getUrlHashes(release.deployment)}`
    expect(await post(release, `vpol/validate/${rule}`, unsigned, unsigned)).toBe(NOT_ONE)
    expect(await post(release, 'vpol/validate', unsigned)).toBe('admitted')
    expect(await post(release, `ivpol/validate/${rule}`, unsigned, unsigned)).toBe(NOT_SIGNED)
    expect(await post(release, 'vpol/mutate', signed)).toBe(404)
  })

  test.each(['ivpol', 'nivpol', 'vpol', 'nvpol'])(
    'are both evaluated for a stale %s webhook',
    async (scope) => {
      const release = await createRelease(world, documents())
      const route = `${scope}/validate/gone`
      expect(await post(release, route, signed)).toBe('admitted')
      expect(await post(release, route, unsigned)).toBe(NOT_SIGNED)
      expect(await post(release, route, signed, signed)).toBe(NOT_ONE)
      expect(await post(release, route, unsigned, signed)).toBe(`${NOT_SIGNED}; ${NOT_ONE}`)
    },
  )
})

test('a stale webhook evaluates the ValidatingPolicies of the namespace, and no others', async () => {
  const never = { validations: [{ expression: 'false' }] }
  const release = await createRelease(world, [
    validatingDocument(ONE, 'shop/rule'),
    validatingDocument(never, 'lab/rule'),
  ])
  expect(await post(release, 'ivpol/validate/gone', signed)).toBe('admitted')
  expect(await post(release, 'ivpol/validate/gone', signed, signed)).toBe(NOT_ONE)
})
