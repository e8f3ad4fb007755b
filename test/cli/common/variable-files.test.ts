import { expect, test } from 'vitest'
import { readVariableFile } from '#cli/common/variable-files.ts'
import { saved } from '../commands/saved-project.ts'

async function read(text: string) {
  const { at } = await saved({ 'secrets.env': text })
  return readVariableFile(at('.'), 'secrets.env')
}

test.each([
  [`A='it'"'"'s'\nB=b\n`, { A: "it's", B: 'b' }],
  [`export A='a' # it's a comment\r\nB=''\r\n`, { A: 'a', B: '' }],
  [`A="it's"\n# B='it's'\n`, { A: "it's" }],
  [`A="a\nB='b'c"\n`, { A: "a\nB='b'c" }],
])('%j is read as %j', async (text, variables) => {
  expect(await read(text)).toEqual(variables)
})

test.each([`A='s3cret's'\n`, `B=b\nA='s3cret'\\''s'\n`, `A='s3cret''\nB='b'\n`])(
  '%j is refused without showing the value',
  async (text) => {
    await expect(read(text)).rejects.toThrow(/^(?!.*s3cret).*the value of A continues after/)
  },
)
