import { listSeeds } from '#test/runner/random.ts'
import { chainProperties } from './in-chain/properties.ts'

// The contract suite plays more requests.
chainProperties(listSeeds(30))
