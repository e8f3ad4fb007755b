import { deepStrictEqual } from 'node:assert'
import { expect, test } from 'vitest'
import { isMap, isNode, isScalar, isSeq, parseDocument } from 'yaml'
import { parseJson } from '#shared/json.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import { parseJsonNodes } from '#shared/yaml/json-text.ts'
import { readYamlDocuments } from '#shared/yaml/reader.ts'
import type { SourceNode } from '#shared/yaml/source-node.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { YamlTexts } from './texts.ts'

// test/cluster/scan-scalars.test.ts compares the reader's values and refusals with those of kubectl.

function readRoot(text: string): SourceNode | undefined {
  const [document] = readYamlDocuments(text, {
    maxValues: 10_000,
    repeats: 'none',
    keepsText: true,
  })
  return document?.root
}

test('values stand where the library that edits them finds them', () => {
  const ours = ({ start, end, keyStart, value, children }: SourceNode): unknown[] =>
    children
      ? [keyStart, start, ...[...children.values()].map(ours)]
      : [keyStart, start, end, value]
  const theirs = (node: unknown, key?: unknown): unknown[] => {
    const keyStart = isNode(key) ? key.range?.[0] : -1
    const [start, end] = (isNode(node) && node.range) || []
    if (isScalar(node)) return [keyStart, start, end, node.source]
    const items = isSeq(node) ? node.items.map((item) => theirs(item)) : []
    const fields = isMap(node) ? node.items.map((pair) => theirs(pair.value, pair.key)) : []
    return [keyStart, start, ...items, ...fields]
  }
  const texts = new YamlTexts(SEED)
  for (let round = 0; round < scale(200); round++) {
    const text = texts.written({ a: 'b c d e f g h', i: 'j\nk\n', '😀 #': [{ l: 'm' }, [], 'n'] })
    const root = readRoot(text)
    deepStrictEqual([text, root && ours(root)], [text, theirs(parseDocument(text).contents)])
  }
})

test('places in JSON are those that it has as YAML', () => {
  const texts = new YamlTexts(SEED + 1)
  for (let round = 0; round < scale(60); round++) {
    const text = `${JSON.stringify({ a: texts.value(), b: ['c'] }, null, round % 3)}\n`
    deepStrictEqual([text, parseJsonNodes(text, parseJson(text))], [text, readRoot(text)])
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
    deepStrictEqual([text, cut], [text, read(whole)])
    compared++
  }
  expect(compared).toBeGreaterThan(20)
})
