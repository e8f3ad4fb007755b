import { test } from 'vitest'
import { SEED, scale } from '#test/runner/random.ts'
import { compareWithOracle } from './compare.ts'

test('a drawn policy has the verdict of the oracle, cold, cached and sealed', async () => {
  await compareWithOracle(SEED, { images: 8, policies: scale(14) })
})
