// @module-tag full
import { describe, test } from 'vitest'
import {
  applySharedImage,
  chooseForOneWorkload,
  pinByRestart,
  pinHelmRelease,
  pinHelmReleaseInPlace,
  pinInPlace,
  pinInPlaceAndEdit,
  restartAfterPush,
  unpinWorkload,
} from './parts/pinning-guide.ts'
import { isMissing } from './parts/programs.ts'
import { describeCluster, installed } from './parts/suite.ts'
import { breakGlassInOrder } from './parts/suspending.ts'

describeCluster('GitOps', () => {
  describe.each(['workloads', 'pods'])('with pin: %s', (pin) => {
    installed(() => ({ cluster: { pin } }))

    if (pin === 'pods') {
      test("the guide's annotation pins one workload from its next image on", chooseForOneWorkload)
      test("the guide's steps unpin a workload whose tag stays the same", unpinWorkload)
      test("an apply keeps the guide's digest, and undoes one set by hand", pinInPlaceAndEdit)
      return
    }

    test('a restart after a push gives the warning that the guide shows', restartAfterPush)

    test.skipIf(isMissing('flux'))(
      "breaking the glass in the runbook's order changes no template",
      breakGlassInOrder,
    )

    test.skipIf(isMissing('helm'))(
      'a release of Helm 4 that got its digest as the guide says can be upgraded and rolled back',
      pinHelmRelease,
    )
  })

  describe('with pinned workloads and replacements', () => {
    installed(() => ({ cluster: { pin: 'workloads', replacements: { validHours: 24 } } }))

    test("the guide's steps pin a Deployment, and replace no Pod", pinInPlace)
    test(
      'an image with two field managers keeps its tag, and can still be applied',
      applySharedImage,
    )

    describe.skipIf(isMissing('helm'))('a release of Helm 4', () => {
      test('is pinned by a restart, and can still be upgraded and rolled back', pinByRestart)
      test('is pinned as the guide says, and keeps its Pods', pinHelmReleaseInPlace)
    })
  })
})
