import { useHeldTimers } from '#test/fakes/timers.ts'
import { listSeeds } from '#test/runner/random.ts'
import { chainProperties } from './in-chain/properties.ts'

useHeldTimers()

// The contract suite plays more requests.
chainProperties(listSeeds(30))
