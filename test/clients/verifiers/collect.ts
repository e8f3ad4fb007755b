import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import type { Fixture } from './fixture.ts'
import { insertPinned, stampCurrentTime } from './translate.ts'

const VITEST = fileURLToPath(new URL('../../../node_modules/vitest/vitest.mjs', import.meta.url))
const CONFIG = fileURLToPath(new URL('./record.config.ts', import.meta.url))

/** Signatures of one test with the same result. A test of a limit verifies hundreds of one kind, and cosign needs a process for each. */
const MAX_ALIKE = 10

/** Runs the verifier's tests with all their variants, always from the first seed, and returns the signatures that they verified. */
export async function collectFixtures(workspace: Workspace): Promise<Fixture[]> {
  const folder = path.join(workspace.folder, 'fixtures')
  mkdirSync(folder)
  const env = { FIXTURES_FOLDER: folder, TEST_FULL: '1', TEST_SEED: '1', TEST_SCALE: '1' }
  succeeded(
    await workspace.run(process.execPath, [VITEST, 'run', `--config=${CONFIG}`, '--reporter=dot'], {
      env,
    }),
  )
  return readFixtures(folder)
}

function readFixtures(folder: string): Fixture[] {
  const lines = readdirSync(folder).flatMap((name) =>
    readFileSync(path.join(folder, name), 'utf8').trimEnd().split('\n'),
  )
  const counts = new Map<string, number>()
  const isNew = ({ test, ours }: Fixture) => {
    const kind = JSON.stringify([test, ours])
    const count = counts.get(kind) ?? 0
    counts.set(kind, count + 1)
    return count < MAX_ALIKE
  }
  return [...new Set(lines)]
    .map((line): Fixture => JSON.parse(line))
    .filter(isNew)
    .map(insertPinned)
    .map(stampCurrentTime)
}
