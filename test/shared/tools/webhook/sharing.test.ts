import { describe, expect } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { ALL, COUNT, isShared, PARTIAL } from './sharing-fixtures.ts'

describe("no other policy's signer can satisfy `required`", () => {
  testVariants([
    `${ALL}.all(i, ${COUNT} > 0)`,
    `${ALL}.distinct().all(i, i != '' && ${COUNT} >= 1)`,
    `${ALL}.map(i, ${COUNT}).all(n, n > 0)`,
    `size(${ALL}.filter(i, ${COUNT} == 0)) == 0`,
    `${PARTIAL} && (images.initContainers + images.ephemeralContainers).all(i, ${COUNT} > 0)`,
  ])('a policy that verifies every image itself shares: %s', async (expression) => {
    expect(await isShared(expression)).toBe(true)
  })

  testVariants(
    [
      PARTIAL,
      `${ALL}.exists(i, ${COUNT} > 0)`,
      `${ALL}.all(i, ${COUNT} == 0)`,
      `${ALL}.all(i, ${COUNT} >= 0)`,
      `${ALL}.all(i, i.contains('tools') || ${COUNT} > 0)`,
      `${ALL}.all(j, images.containers.all(i, ${COUNT} > 0))`,
      `${ALL}.filter(i, i.contains('shop')).all(i, ${COUNT} > 0)`,
      `${ALL}.map(i, i.contains('shop'), ${COUNT}).all(n, n > 0)`,
      `${ALL}.filter(i, ${COUNT} == 0).size() == 1`,
      `images.map(name, name != 'initContainers', images[name]).flatten().all(i, ${COUNT} > 0)`,
      `has(object.metadata.labels) || ${ALL}.all(i, ${COUNT} > 0)`,
    ],
    oneIn(4),
  )('a policy that may pass an image unverified keeps its webhook: %s', async (expression) => {
    expect(await isShared(expression)).toBe(false)
  })
})
