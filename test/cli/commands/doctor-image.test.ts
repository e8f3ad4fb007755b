import { expect, test } from 'vitest'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { pickTestImage } from '#shared/tools/fleet/test-image.ts'

test.each<[string[], string | undefined]>([
  [['*', 'registry.test/shop/*'], 'registry.test/shop/countersign-doctor'],
  [['localhost:5000/shop/api:*'], 'localhost:5000/shop/api'],
  [['registry.test/shop/api@sha256:*'], 'registry.test/shop/api'],
  [['registry.test/shop/api-*'], 'registry.test/shop/api-countersign-doctor'],
  [['registry.test/shop/api:1.4'], 'registry.test/shop/api:1.4'],
  [['*', '*.registry.test/*', 'registry.test*', 'shop/api*'], undefined],
])('with the globs %j, doctor asks about %s', (globs, image) => {
  const policy = { matchImageReferences: globs.map((glob) => ({ glob })) }
  expect(pickTestImage([policy as unknown as CompiledPolicy])).toBe(image)
})
