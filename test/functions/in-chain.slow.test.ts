import { useHeldTimers } from '#test/fakes/timers.ts'
import { listSeeds } from '#test/runner/random.ts'
import { chainProperties } from './in-chain/properties.ts'

useHeldTimers()

// The contract suite plays more requests.
/** In these, a neighbour takes back the image that mutate has sealed, which few draws give. */
const OVERRULED_SEEDS = [6829, 22_492, 462_703_926]

chainProperties([...listSeeds(30), ...OVERRULED_SEEDS])
