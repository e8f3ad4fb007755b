import { describe } from 'vitest'
import { STOPS_EARLY, testRows, useImages, wrongKey } from './rows.ts'

useImages()

describe('with a config that has no deployCheck, deploy', () => {
  testRows([
    [
      'stops at a wrong key',
      () => ({ after: wrongKey() }),
      STOPS_EARLY,
      /^error: prod: policy signed denies/,
    ],
  ])
})
