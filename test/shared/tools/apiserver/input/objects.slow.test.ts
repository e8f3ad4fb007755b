import { describe, expect, test } from 'vitest'
import { getName } from '#shared/json/fields.ts'
import { JsonDouble } from '#shared/json.ts'
import { MAX_INPUT_BYTES } from '#shared/limits/inputs.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'

const yaml = (name: string) => `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${name}\n`
const json = (name: string) => `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"${name}"}}`

describe('reading objects', () => {
  test.each([
    ['documents, empty ones left out', `---\n${yaml('a')}---\n---\n${yaml('b')}`, ['a:5', 'b:11']],
    ['a byte order mark and CRLF', `\ufeff${yaml('a').replaceAll('\n', '\r\n')}`, ['a:4']],
    ['a List', `kind: List\nitems:\n- ${json('a')}\n- ${json('b')}`, ['a:3', 'b:4']],
    ['an empty List', 'kind: List\nitems:', []],
    [
      'items without a type',
      'apiVersion: v1\nkind: PodList\nitems:\n- metadata: {name: a}',
      ['a:4'],
    ],
    ['a custom kind that ends in List', yaml('a').replace('Pod', 'AllowList'), ['a:4']],
    ['JSON with tabs', JSON.stringify(JSON.parse(json('a')), null, '\t'), ['a:5']],
    ['JSON objects in a row', `${json('a')}\n\n${json('b')}\n`, ['a:1', 'b:3']],
    ['JSON objects as YAML documents', `${json('a')}\n---\n${json('b')}`, ['a:1', 'b:3']],
  ])('finds names and lines in %s', (_, text, expected) => {
    const { objects, errors } = readObjects('f', text)
    expect(errors).toEqual([])
    expect(
      objects.map(({ object, locate }) => `${getName(object)}:${locate?.('metadata.name').line}`),
    ).toEqual(expected)
  })

  test.each([
    ['YAML', `${yaml('a')}spec: [1.0, 9007199254740993]`, 1],
    ['JSON', `${json('a').slice(0, -1)},"spec":[1.0,9007199254740993]}`, new JsonDouble(1)],
  ])('keeps the numbers of %s as kubectl sends them', (_, text, one) => {
    expect(readObjects('f', text).objects[0]?.object.spec).toEqual([one, 9007199254740993n])
  })

  test.each([
    ['data[a.txt]', undefined, 6, 10],
    ['data["a.txt"]', 2, 6, 12],
    ['data[0][1]', undefined, 7, 12],
    ['data.missing', 3, 5, 1],
  ])('locates %s', (path, offset, line, column) => {
    const { objects } = readObjects('f', `${yaml('a')}data:\n  a.txt: text\n  "0": [😀, b]`)
    expect(objects[0]?.locate?.(path, offset)).toEqual({ file: 'f', line, column })
  })

  test.each([
    ['prose', 'hello', 1, 'apiVersion and kind not set'],
    ['an item without a kind', 'kind: List\nitems:\n- apiVersion: v1', 3, ': kind not set'],
    ['a repeated key', `${yaml('a')}kind: Job`, 5, 'occurs twice'],
    ['JSON that is cut off', '{\n"kind": "Pod"', 2, 'must end with a }'],
    ['a flood of commas', `[${','.repeat(130_000)}]`, 1, 'a value is missing'],
    ['a file too large to keep', ' '.repeat(MAX_INPUT_BYTES + 1), 1, 'too much for one file'],
    ['an alias of itself', 'a: &a [*a]', 1, 'aliases'],
  ])('refuses %s at its line', (_, text, line, message) => {
    expect(readObjects('f', text)).toMatchObject({
      objects: [],
      errors: [{ message: expect.stringContaining(message), place: { line } }],
    })
  })
})
