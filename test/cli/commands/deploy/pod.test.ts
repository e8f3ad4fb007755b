import { describe } from 'vitest'
import { VersionDown } from '#cli/commands/deploy/rollout.ts'
import { HELM_SAYS } from '#test/sentences/deploy.ts'
import { answering, PINNED, testFailures, testPasses } from './pod-setup.ts'

describe('the image of a new version', () => {
  testFailures([
    [
      'is another build of the same version',
      answering({ ...PINNED, code: 'a' }),
      VersionDown,
      `+a of Countersign, and the project pins ${PINNED.version}+${PINNED.code}: build an image`,
    ],
    [
      'cannot start',
      answering({ error: 'SEAL is not set' }),
      VersionDown,
      `${HELM_SAYS.serverFails} SEAL is not set`,
    ],
  ])

  testPasses([['the pinned code', PINNED]])
})
