import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'

const RELEASES = Object.keys(
  JSON.parse(readFileSync(path.join(ROOT, 'test/compat/releases.json'), 'utf8')),
)

// Each script has its own folder and ports, and mostly runs one command at a time.
test.concurrent.for(RELEASES)(
  'what %s promised holds, but for the listed corrections and announced changes',
  async (release, { expect }) => {
    const folder = path.join(ROOT, 'test/compat', release)
    const child = spawn(process.execPath, [`${folder}/compat.mjs`, ROOT], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    expect(await text(child.stdout)).toMatch(/^[1-9]\d* passed, 0 failed\n$/)
  },
)
