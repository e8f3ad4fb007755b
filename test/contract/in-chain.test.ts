import { chainProperties } from '#test/functions/in-chain/properties.ts'
import { listSeeds, scale } from '#test/runner/random.ts'

// Other seeds than those of test/functions.
chainProperties(listSeeds(100, 50).map((seed) => seed + scale(1000)))
