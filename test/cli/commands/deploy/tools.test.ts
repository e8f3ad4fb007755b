import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { ToolFailed, Tools } from '#cli/commands/deploy/tools.ts'
import { recorder } from '#test/cli/harness.ts'

async function runQuietly(script: string) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await writeFile(`${folder}/tool`, `#!/bin/sh\n${script}\n`, { mode: 0o700 })
  let shown = ''
  const show = (text: string) => {
    shown += text
  }
  const io = { ...recorder({ env: { PATH: folder } }).io, out: show, err: show }
  const result = await new Tools(io, folder)
    .runQuietly('tool', ['apply', 'password'], { summary: /^Done/, expected: /not yet/ })
    .catch((thrown) => thrown)
  return { result, shown }
}

describe('a tool that runs quietly', () => {
  test.each([
    ['shows only its summary', 'echo plan; echo Done', 'plan\nDone', 'Done\n'],
    ['may have its summary on standard error', 'echo step >&2; echo Done >&2', '', 'Done\n'],
    ['loses its colours', "printf '\\033[1mDone\\033[0m'", 'Done', 'Done\n'],
    ['cannot wait for an answer', 'read -r answer || echo nobody', 'nobody', ''],
  ])('%s', async (_, script, result, shown) => {
    expect(await runQuietly(script)).toEqual({ result, shown })
  })

  test('fails with its errors and its last lines, and without its later arguments', async () => {
    const plan = 'i=0; while [ $i -lt 50 ]; do i=$((i+1)); echo "line $i"; done'
    const { result, shown } = await runQuietly(`${plan}; echo refused >&2; exit 3`)
    expect(result).toBeInstanceOf(ToolFailed)
    expect(result.message).toBe('tool apply ended with exit code 3')
    expect(shown).toMatch(/^line 31\n.*line 50\nrefused\n$/s)
  })

  test('leaves an expected failure to its caller', async () => {
    const { result, shown } = await runQuietly('echo not yet >&2; exit 1')
    expect([result.stderr, shown]).toEqual(['not yet', ''])
  })
})
