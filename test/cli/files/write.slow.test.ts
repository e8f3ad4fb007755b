import { spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'

const WRITER = new URL('../../../cli/files/write.ts', import.meta.url).href
const PROGRAM = `const { writeWhole } = await import('${WRITER}')
const content = ['new'.repeat(Number(process.argv[1]))]
await writeWhole([{ file: 'to/a', content, replaces: 'old' }]).catch(({ message }) => console.log(message))`

/** Mounts a disk of 16 KiB on `disk`, inside a folder that only the script sees. */
const PREPARE = `mount -t tmpfs none /mnt; cd /mnt; mkdir disk to
mount -t tmpfs -o size=16k none disk; printf old > disk/a`
const BIND_FOLDER = 'mount --bind disk to'
const BIND_FILE = 'touch to/a; mount --bind disk/a to/a'
const READ_ONLY = `${BIND_FOLDER}; chmod 555 to`
const FULL = 'cannot write to/a: no space is left\nold'

const canMount = () => spawnSync('unshare', ['-rm', 'true']).status === 0

describe.runIf(canMount())('on real mounts', () => {
  test.for<[string, string, number, string]>([
    ['a full disk leaves the file as it was', BIND_FOLDER, 10_000, FULL],
    ['a bind-mounted file is written', BIND_FILE, 2, 'newnew'],
    ['a bind-mounted file on a full disk stays as it was', BIND_FILE, 10_000, FULL],
    ['a file in a read-only folder is written', READ_ONLY, 0, ''],
    ['a file in a read-only folder on a full disk stays as it was', READ_ONLY, 10_000, FULL],
  ])('%s', FULL_ONLY, ([, mount, times, printed]) => {
    // Root writes into any folder until it gives up its capabilities.
    const write = `setpriv --bounding-set=-all "$0" --input-type=module -e "$1" ${times}`
    const script = `${PREPARE}; ${mount}; ${write}; cat disk/a; echo; ls -A to`
    const args = ['-rm', 'sh', '-ec', script, process.execPath, PROGRAM]
    expect(spawnSync('unshare', args, { encoding: 'utf8' })).toMatchObject({
      stdout: `${printed}\na\n`,
      stderr: '',
    })
  })
})
