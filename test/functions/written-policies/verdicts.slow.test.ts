import { test } from 'vitest'
import { listSeeds, SEED, scale } from '#test/runner/random.ts'
import { compareWithOracle } from './compare.ts'

test('a drawn policy has the verdict of the oracle, cold, cached and sealed', async () => {
  await compareWithOracle(SEED, { images: 8, policies: scale(14) })
})

test.each(listSeeds(3, 2).map((seed) => seed + 1))(
  "drawn policies have the oracle's verdicts, with the images of seed %i",
  (seed) => compareWithOracle(seed, { images: 12, policies: 25, triesOtherSeals: true }),
)
