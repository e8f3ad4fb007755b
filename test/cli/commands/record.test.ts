import { describe } from 'vitest'
import { testRoutes } from './record-setup.ts'

describe('what is recorded replays offline', () => {
  testRoutes([{ name: 'answers itself', hops: () => [] }])
})
