import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'

const RELEASES = ['1ca2590', '8e7b51a8', 'a9155503', '445d737d']

// Each script has its own folder and ports, and mostly runs one command at a time.
test.concurrent.for(RELEASES)(
  'what %s promised holds, but for the listed corrections',
  async (release, { expect }) => {
    const folder = path.join(ROOT, 'test/compat', release)
    const excuses: Record<string, string> = JSON.parse(
      readFileSync(`${folder}/excuses.json`, 'utf8'),
    )
    const child = spawn(process.execPath, [`${folder}/compat.mjs`, ROOT], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    const output = await text(child.stdout)
    const failures = output.split('\n').filter((line) => line.startsWith('FAILED '))
    const names = Object.keys(excuses)
    const isAbout = (line: string, name: string) => `${line}: `.startsWith(`FAILED ${name}: `)
    expect({
      unexcused: failures.filter((line) => !names.some((name) => isAbout(line, name))),
      excusedButHolding: names.filter((name) => !failures.some((line) => isAbout(line, name))),
      withoutReason: names.filter((name) => !excuses[name]),
    }).toEqual({ unexcused: [], excusedButHolding: [], withoutReason: [] })
    expect(output).toMatch(new RegExp(`^[1-9]\\d* passed, ${failures.length} failed$`, 'm'))
  },
)
