import { describe, expect, test } from 'vitest'
import { toCalls } from '#cli/commands/deploy/helm/pods.ts'
import { VersionDown } from '#cli/commands/deploy/rollout.ts'
import { CommandError } from '#cli/common/errors.ts'
import { answering, connect, EARLIER, PINNED, testFailures, testPasses } from './pod-setup.ts'

describe('the image of a new version', () => {
  testFailures([
    ['is of an earlier release', EARLIER, VersionDown, 'has an earlier release of Countersign'],
    [
      'is of another version',
      answering({ ...PINNED, version: '9.0.0' }),
      VersionDown,
      'has version 9.0.0',
    ],
    ['meets a kubectl that crashes', 'echo panic >&2; exit 2', CommandError, 'failed: panic'],
    ['cannot be asked', 'echo forbidden >&2; exit 1', CommandError, 'in Pod web failed: forbidden'],
  ])

  testPasses([['the pinned version and no build', { ...PINNED, code: '' }]])
})

test('a serving Pod of an earlier release cannot say what it accepts', async () => {
  expect(await toCalls((await connect(EARLIER)).ask).describe()).toEqual([undefined])
})

test('questions that come together share one process', async () => {
  const { ask, readCalls } = await connect(answering(PINNED))
  const answers = await Promise.all([0, 1, 2].map(() => ask({ countersign: 'trusted' })))
  expect([answers.map((each) => each?.id), await readCalls()]).toEqual([[0, 1, 2], 'exec\n'])
})

test('a question is sent again if kubectl exec fails once', async () => {
  const { ask, readCalls } = await connect(
    `[ -e seen ] || { : > seen; exit 1; }; ${answering(PINNED)}`,
  )
  expect([await ask({ countersign: 'start' }), await readCalls()]).toMatchObject([
    PINNED,
    'exec\nexec\n',
  ])
})
