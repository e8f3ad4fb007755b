import { test } from 'vitest'
import { listSeeds } from '#test/runner/random.ts'
import { compareWithOracle } from './compare.ts'

// The quick file has the first seed.
test.each(listSeeds(3, 2).map((seed) => seed + 1))(
  "drawn policies have the oracle's verdicts, with the images of seed %i",
  (seed) => compareWithOracle(seed, { images: 12, policies: 25, triesOtherSeals: true }),
)
