import { describe } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { good, PASSES, STOPS_EARLY, signed, TOO_OLD, testRows, useImages, WARNS } from './rows.ts'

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

describe('deploy starts with what the change lets in', () => {
  const showsLetsIn = true
  const audited = (more = {}) =>
    good({ policies: [signed({ spec: '  validationActions: [Audit]' })], ...more })
  const STOPS_DENYING =
    /^What this change lets in\n {2}lets in {2}policy signed stops denying, so /m
  testRows([['and goes on', () => ({ after: audited(), showsLetsIn }), PASSES, STOPS_DENYING]])

  describe('also', FULL_ONLY, () => {
    testRows([
      [
        'if that is nothing',
        () => ({ after: good(), showsLetsIn }),
        PASSES,
        /^Lets in nothing new\nChecked/,
      ],
      [
        'if the check only warns',
        () => ({ after: audited(WARNS), showsLetsIn }),
        '0 deploy',
        STOPS_DENYING,
      ],
      [
        'or says that the serving version is another release',
        () => ({ before: good({ claims: '0.10.0' }), after: good(), showsLetsIn }),
        PASSES,
        /^Cannot tell .*\n {2}not compared {2}the serving version is another release/m,
      ],
      [
        'or that it does not report its policies',
        () => ({ serving: TOO_OLD, after: good(), showsLetsIn }),
        PASSES,
        /^Cannot tell .*\n {2}not compared {2}the serving version does not report its policies/m,
      ],
      [
        'except the first time',
        () => ({ before: null, after: good(), showsLetsIn }),
        '0 deploy',
        /^Checked/,
      ],
    ])
  })
})
