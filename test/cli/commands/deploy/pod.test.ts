import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { toCalls, toNewCalls } from '#cli/commands/deploy/helm/pods.ts'
import { connectToPod } from '#cli/commands/deploy/helm/session.ts'
import type { Job } from '#cli/commands/deploy/job.ts'
import { VersionDown } from '#cli/commands/deploy/rollout.ts'
import { Tools } from '#cli/commands/deploy/tools.ts'
import { CommandError } from '#cli/common/errors.ts'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { recorder } from '#test/cli/harness.ts'
import { HELM_SAYS } from '#test/sentences/deploy.ts'

// kubectl is a script here. The suite `node` asks real Pods.

const PLACE = { context: 'a', namespace: 'b', kubectl: [], helm: [] }
const PINNED = { version: packageVersion(), code: packageBuild(), trusted: [] }

/** What kubectl does if `serve` does not know `--answer-checks`. */
const EARLIER = 'echo command terminated with exit code 2 >&2; exit 2'

/** Gives each question this answer, after a line that is none. */
const answering = (answer: object) =>
  `echo agent started; while read -r line; do printf '%s,%s\\n' "\${line%%,*}" '${JSON.stringify(answer).slice(1)}'; done`

async function connect(script: string) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await writeFile(`${folder}/kubectl`, `#!/bin/sh\necho $1 >> calls\n${script}\n`, { mode: 0o700 })
  const { io } = recorder({ env: { PATH: folder } })
  const job = { io, tools: new Tools(io, folder) } as Job
  const ask = connectToPod(job, PLACE, async () => ({ metadata: { name: 'web' } }))
  return { ask, readCalls: () => readFile(`${folder}/calls`, 'utf8') }
}

describe('the image of a new version', () => {
  test.each([
    ['is of an earlier release', EARLIER, VersionDown, 'has an earlier release of Countersign'],
    [
      'is of another version',
      answering({ ...PINNED, version: '9.0.0' }),
      VersionDown,
      'has version 9.0.0',
    ],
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
    ['meets a kubectl that crashes', 'echo panic >&2; exit 2', CommandError, 'failed: panic'],
    ['cannot be asked', 'echo forbidden >&2; exit 1', CommandError, 'in Pod web failed: forbidden'],
  ])('fails if it %s', async (_, script, type, message) => {
    const { ask } = await connect(script)
    const thrown = await toNewCalls(ask)
      .describe()
      .catch((error) => error)
    expect(thrown).toBeInstanceOf(type)
    expect(thrown.message).toContain(message)
  })

  test.each([
    ['the pinned code', PINNED],
    ['the pinned version and no build', { ...PINNED, code: '' }],
  ])('passes with %s', async (_, answer) => {
    const { ask } = await connect(answering(answer))
    expect(await toNewCalls(ask).describe()).toMatchObject([{ trusted: [] }])
  })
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
