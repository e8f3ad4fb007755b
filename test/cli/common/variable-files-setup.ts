import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { readVariableFile, type Variables } from '#cli/common/variable-files.ts'
import { saved } from '../commands/saved-project.ts'

export async function read(content: string | Uint8Array) {
  const { at } = await saved({ 'secrets.env': content })
  return readVariableFile(at('.'), 'secrets.env')
}

/** The values of A and B after a real shell has loaded the file, as the manual does. */
async function readInShell(shell: string, text: string): Promise<Variables> {
  const { at } = await saved({ 'secrets.env': text })
  const script = `set -a; . ./secrets.env; printf '%s\\0' "\${A+A=$A}" "\${B+B=$B}"`
  const { stdout } = spawnSync(shell, ['-c', script], {
    cwd: at('.'),
    env: { HOME: '/home/shop' },
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const pairs = stdout.split('\0').filter(Boolean)
  return Object.fromEntries(pairs.map((pair) => [pair[0], pair.slice(2)]))
}

const SHELLS = ['/bin/sh', '/bin/bash']
export const toUtf16 = (text: string) => Buffer.from(text, 'utf16le')

export function testReading(rows: [string, string, Variables][]): void {
  test.each(rows)('%s: the file is read as real shells read it', async (_, text, variables) => {
    expect(await read(text)).toEqual(variables)
    for (const shell of SHELLS) expect(await readInShell(shell, text), shell).toEqual(variables)
  })
}

export const REFUSAL = /^(?!.*s3c).*secrets\.env: line 4 /s
export const refuse = (line: string | Uint8Array) =>
  read(Buffer.concat([Buffer.from("B='b\nb'\n\n"), Buffer.from(line)]))

/** The second column is what a dotenv parser makes of the line. */
export function testAmbiguous(rows: [string, string][]): void {
  test.each(rows)('%j, which bash does not read as %j', async (line, parsed) => {
    await expect(refuse(`${line}\n`)).rejects.toThrow(REFUSAL)
    expect((await readInShell('/bin/bash', `${line}\n`)).A).not.toBe(parsed)
  })
}
