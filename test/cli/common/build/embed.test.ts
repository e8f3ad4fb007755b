import { isAscii } from 'node:buffer'
import vm from 'node:vm'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { embedDeployment, PLACEHOLDER } from '#cli/common/build/embed.ts'

const toFiles = (...texts: string[]) =>
  texts.map((text, at) => ({ name: `${at}.mjs`, contents: Buffer.from(text) }))

test('no text of a deployment can leave its string, or is changed by it', async () => {
  const part = fc.oneof(
    fc.constantFrom("'", '"', '`', '\\', '\n', '\u2028', '\ud800', '$&', PLACEHOLDER),
    fc.string({ unit: 'binary' }),
  )
  await fc.assert(
    fc.property(fc.array(part), (parts) => {
      const text = parts.join('')
      const { files, addedBytes } = embedDeployment(toFiles(PLACEHOLDER), text)
      const { contents } = files[0]!
      expect(vm.runInThisContext(String(contents))).toBe(text)
      expect([isAscii(contents), contents.length]).toEqual([true, PLACEHOLDER.length + addedBytes])
    }),
  )
})

test.each([
  ['no place', ['a']],
  ['two places in a file', [PLACEHOLDER + PLACEHOLDER]],
  ['a place in each of two files', [PLACEHOLDER, PLACEHOLDER]],
])('code with %s for the deployment is refused', (_, texts) => {
  const embed = () => embedDeployment(toFiles(...texts), '{}')
  expect(embed).toThrow('one place for the deployment')
})
