import { describe } from 'vitest'
import { good, PASSES, STOPS_EARLY, testRows, useImages } from './rows.ts'

useImages()

describe('with a config that has no deployCheck, deploy', () => {
  const old = () => ({ before: good({ claims: '0.9.0' }), after: good() })
  testRows([
    [
      'says nothing of an upgrade on the first deployment',
      () => ({ before: null, after: good() }),
      '0 deploy',
      /^Checked/,
    ],
    [
      'takes no denial by functions that are too old for an excuse',
      () => ({ ...old(), pods: ['unsigned'] }),
      STOPS_EARLY,
      /too old to be compared.*denies Pod shop\/unsigned, which the serving version may admit.*--force/s,
    ],
    [
      'replaces functions that are too old, after it has said what changes',
      old,
      PASSES,
      /replaces functions of 0\.9\.0, and changes what your config does/,
    ],
  ])
})
