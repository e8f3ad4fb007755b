import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { toNewCalls } from '#cli/commands/deploy/helm/pods.ts'
import { connectToPod } from '#cli/commands/deploy/helm/session.ts'
import type { Job } from '#cli/commands/deploy/job.ts'
import type { VersionDown } from '#cli/commands/deploy/rollout.ts'
import { Tools } from '#cli/commands/deploy/tools.ts'
import type { CommandError } from '#cli/common/errors.ts'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { recorder } from '#test/cli/harness.ts'

// kubectl is a script here. The suite `node` asks real Pods.

const PLACE = { context: 'a', namespace: 'b', kubectl: [], helm: [] }
export const PINNED = { version: packageVersion(), code: packageBuild(), trusted: [] }

/** What kubectl does if `serve` does not know `--answer-checks`. */
export const EARLIER = 'echo command terminated with exit code 2 >&2; exit 2'

/** Gives each question this answer, after a line that is none. */
export const answering = (answer: object) =>
  `echo agent started; while read -r line; do printf '%s,%s\\n' "\${line%%,*}" '${JSON.stringify(answer).slice(1)}'; done`

export async function connect(script: string) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await writeFile(`${folder}/kubectl`, `#!/bin/sh\necho $1 >> calls\n${script}\n`, { mode: 0o700 })
  const { io } = recorder({ env: { PATH: folder } })
  const job = { io, tools: new Tools(io, folder) } as Job
  const ask = connectToPod(job, PLACE, async () => ({ metadata: { name: 'web' } }))
  return { ask, readCalls: () => readFile(`${folder}/calls`, 'utf8') }
}

export function testFailures(
  rows: [string, string, typeof VersionDown | typeof CommandError, string][],
): void {
  test.each(rows)('fails if it %s', async (_, script, type, message) => {
    const { ask } = await connect(script)
    const thrown = await toNewCalls(ask)
      .describe()
      .catch((error) => error)
    expect(thrown).toBeInstanceOf(type)
    expect(thrown.message).toContain(message)
  })
}

export function testPasses(rows: [string, object][]): void {
  test.each(rows)('passes with %s', async (_, answer) => {
    const { ask } = await connect(answering(answer))
    expect(await toNewCalls(ask).describe()).toMatchObject([{ trusted: [] }])
  })
}
