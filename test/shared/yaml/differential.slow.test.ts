import { deepStrictEqual } from 'node:assert'
import { expect, test } from 'vitest'
import { parseJson } from '#shared/json.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import { readCommonYaml } from '#shared/yaml/common.ts'
import { parseJsonNodes } from '#shared/yaml/json-text.ts'
import { readUncommonYaml } from '#shared/yaml/uncommon.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { YamlTexts } from './texts.ts'

/** What the library says about shallow lines between quotes or brackets, which kubectl accepts. */
const SHALLOW = /not indented enough|sufficiently indented/
/** The library also refuses a comment that starts its line, before a comma or a closing brace. */
const UNSEPARATED = /^Comments must be separated/

test('the fast parser gives the values, places and comments of the library, or gives up', () => {
  const texts = new YamlTexts(SEED)
  let compared = 0
  for (let round = 0; round < scale(1200); round++) {
    const text = texts.mutated(texts.written({ a: texts.value(2), b: texts.value(1) }))
    const fast = readCommonYaml(text, 1000)
    if (fast === undefined) continue
    const slow = readUncommonYaml(text)
    const { message = '', offset = 0 } = ('errors' in slow && slow.errors[0]) || {}
    if (SHALLOW.test(message) || (UNSEPARATED.test(message) && text[offset - 1] === '\n')) continue
    deepStrictEqual({ text, ...fast }, { text, ...slow })
    compared++
  }
  expect(compared).toBeGreaterThan(250)
})

test('places in JSON are those that the library finds', () => {
  const texts = new YamlTexts(SEED + 1)
  for (let round = 0; round < scale(60); round++) {
    const text = `${JSON.stringify({ a: texts.value(), b: [-1.5, null] }, null, round % 3)}\n`
    const root = parseJsonNodes(text, parseJson(text))
    deepStrictEqual({ text, root, comments: [] }, { text, ...readUncommonYaml(text) })
  }
})

test('a List that is read item by item gives what it gives as a whole', () => {
  const texts = new YamlTexts(SEED + 2)
  const item = () => ({ apiVersion: 'v1', kind: 'Pod', spec: texts.value(1) })
  const read = (text: string) => {
    const { objects, errors } = readObjects('f', text)
    return errors.length > 0
      ? undefined
      : objects.map((each) => [each.object, each.locate?.('spec')])
  }
  let compared = 0
  for (let round = 0; round < scale(150); round++) {
    const text = texts.mutated(texts.written({ items: [item(), item()], kind: 'List' }))
    const cut = read(`#\n${text}`)
    if (cut === undefined) continue
    // What looks like an anchor keeps a List in one piece.
    const whole = `# &a\n${text}`
    if (SHALLOW.test(readObjects('f', whole).errors[0]?.message ?? '')) continue
    deepStrictEqual([text, cut], [text, read(whole)])
    compared++
  }
  expect(compared).toBeGreaterThan(20)
})
