import { expect, test } from 'vitest'
import { countersign } from '../harness.ts'

async function offered(line: string): Promise<string> {
  const { code, out, err } = await countersign(['__complete', ...line.split(' ')])
  expect({ code, err }).toEqual({ code: 0, err: '' })
  return out.replaceAll(/\t.*/g, '').trim().replaceAll('\n', ' ')
}

test.each([
  ['commands', 'ver', 'words verify verify-bundle'],
  ['commands after help', 'help ver', 'words verify verify-bundle'],
  ['subcommands', 'tokens r', 'words rotate revoke'],
  ['the options of a subcommand', 'tokens revoke --a', 'words --all'],
  ['options where no operand is taken', 'completion zsh ', 'words --help -h'],
  ['no hidden option', 'sign --pass', 'words --password-file'],
  ['the choices of an option', 'demo -o ', 'words text json yaml'],
  ['the formats of scan', 'scan --output s', 'words sarif'],
  ['the choices of an operand', 'completion ', 'words bash zsh fish'],
  ['files for a file', 'build --config ', 'files'],
  ['folders for a folder', 'build --out ', 'folders'],
  ['files for further operands', 'scan a.yaml --strict ', 'files'],
  ['files for the further values of an option', 'playground --existing a.yaml ', 'files'],
  ['operands again after a value', 'init --cluster a ', 'folders'],
  ['no option after --', 'scan -- --st', 'files'],
  ['nothing for a name', 'build --cluster ', 'words'],
  ['nothing for an image', 'verify ', 'words'],
  ['nothing for an unknown command', 'nonsense --', 'words'],
])('Tab offers %s', async (_, line, expected) => {
  expect(await offered(line)).toBe(expected)
})

test('an unknown shell is refused', async () => {
  const { code, err } = await countersign(['completion', 'csh'])
  expect([code, err]).toEqual([2, expect.stringContaining('bash, zsh, fish')])
})
