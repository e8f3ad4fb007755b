import { describe } from 'vitest'
import { good, STOPS_EARLY, testRows, useImages, wrongKey } from './rows.ts'

useImages()

describe('with a config that has no deployCheck, deploy', () => {
  testRows([
    [
      'stops at a wrong key',
      () => ({ after: wrongKey() }),
      STOPS_EARLY,
      /^error: prod: policy signed denies/,
    ],
    [
      'says nothing of an upgrade on the first deployment',
      () => ({ before: null, after: good() }),
      '0 deploy',
      /^Checked/,
    ],
  ])
})
