import { chainProperties } from './in-chain/properties.ts'

// The contract suite plays thousands of requests more.
chainProperties({ first: 1, count: 30 })
