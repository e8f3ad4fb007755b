import { afterAll, expect, test } from 'vitest'
import { bad, good, POLICY } from '#test/cli/commands/scan/samples.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'

const workspace = new Workspace()
afterAll(() => workspace.close())
workspace.write('policy.yaml', POLICY)
workspace.write('good.yaml', good())
workspace.write('bad', bad('piped'))
workspace.write('many', Array.from({ length: 2000 }, (_, at) => bad(`a${at}`)).join('---\n'))

/** Runs a script in which `scan` is the built command, in a folder that passes. */
function bash(script: string) {
  const scan = 'scan() { exec "$NODE" "$ROOT/dist/cli/countersign.mjs" scan -p policy.yaml "$@"; }'
  const env = { NODE: process.execPath, ROOT }
  return workspace.run(
    'bash',
    ['-o', 'pipefail', '-c', `exec 2>&1\nrm -f idle in in.yaml out\n${scan}\n${script}`],
    { env },
  )
}

testVariants(
  [
    ['a pipe is scanned without -', 'cat bad | scan', 1, 'STDIN'],
    ['a redirected file is scanned without -', 'scan < bad', 1, 'STDIN'],
    ['/dev/null is no input', 'scan -o json < /dev/null', 0, 'good.yaml'],
    ['an idle pipe does not hang', 'mkfifo idle; scan <> idle', 2, '"scan ." for this folder'],
    ['with a path, an idle pipe is not read', 'mkfifo idle; scan . <> idle', 0, ''],
    ['process substitution is read', 'scan <(cat bad)', 1, 'piped'],
    ['a named FIFO is read, and not fixed', 'mkfifo in; cat bad > in & scan in --fix', 1, 'piped'],
    ['a FIFO in a folder is not opened', 'mkfifo in.yaml; scan .', 0, 'in.yaml'],
    ['a report goes into a FIFO', 'mkfifo out; cat out & scan . -o json=out', 0, '"good.yaml"'],
    ['a report does not replace standard input', 'scan - -o json=bad < bad', 2, 'will not write'],
    ['a reader that leaves does not change the code', 'scan many -o json | head -c 1', 1, '{'],
    ['nor does one of standard error', 'scan many gone --fix --dry-run 2>&1 | head -c 1', 2, ''],
    // Opening a FIFO returns once the scan has opened its other end.
    [
      'SIGINT ends a blocked scan',
      'mkfifo in; scan in & exec 3> in; kill -INT $!; wait $!',
      130,
      '',
    ],
  ],
  oneIn(3),
)('%s', async (_, script, code, says) => {
  expect(await bash(script)).toMatchObject({ code, stdout: expect.stringContaining(says) })
})

testVariants(
  [
    ['a pipe beside a path is told', 'echo a | CI= scan .', true],
    ['so is a redirected file', 'scan . < bad', true],
    ['and a slow pipe, without waiting', 'mkfifo idle; CI= scan . <> idle', true],
    ['a pipe that is read is not', 'cat bad | CI= scan . -', false],
    ['nor /dev/null', 'CI= scan . < /dev/null', false],
    ['nor the pipe of a whole CI job', ': | { (CI=1 scan .); :; }', false],
    ['but one made for the command is', 'echo a | CI=1 scan .', process.platform === 'linux'],
  ],
  oneIn(3),
)('%s', async (_, script, isTold) => {
  const { stdout } = await bash(script)
  expect(stdout).toContain('Scanned')
  expect(stdout.includes('standard input is not scanned')).toBe(isTold)
})

test('a loop keeps the list that it reads', async () => {
  const { stdout } = await bash('printf ".\\nbad\\n" | while read -r path; do (scan "$path"); done')
  expect(stdout).toMatch(/Passed.*Failed/s)
})

test('no library of the command takes over its signals or patches fs', async () => {
  const found = await bash('grep -rlE "__signal_exit_emitter__|graceful-fs.queue" "$ROOT/dist/cli"')
  expect(found).toMatchObject({ code: 1, stdout: '' })
})

test('NO_COLOR wins over CI', async () => {
  expect((await bash('CI=1 scan bad')).stdout).not.toContain('\u001b[')
})

test('a scan without a project does not load zod', async () => {
  // V8's coverage report names every file that was loaded.
  const loaded = await bash(`rm -rf coverage
    (export NODE_V8_COVERAGE=coverage; scan good.yaml > /dev/null) || exit
    grep -oh '/dist/cli/[^"]*' coverage/* | while read -r file; do cat "$ROOT$file"; done > loaded
    grep -c ValidatingAdmissionPolicy loaded > /dev/null && echo engine
    grep -c ZodError loaded > /dev/null && echo zod
    rm -r coverage loaded`)
  expect(loaded).toMatchObject({ code: 0, stdout: 'engine\n' })
})
