import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Document, isNode, parse, parseDocument, visit } from 'yaml'
import { createOverlapTest, type FieldEdit } from '#shared/tools/scan/fix/edit.ts'
import type { FieldSteps } from '#shared/tools/scan/report.ts'
import { scale } from '#test/runner/random.ts'
import { edited } from './edited.ts'

const scalar = fc.constantFrom(
  1,
  false,
  'x',
  'on',
  '',
  'a: b',
  "it's",
  'a #b',
  'two\nlines\n',
  'é😀',
)
const key = fc.constantFrom('a', 'b', 'c', 'no', 'example.com/team')

function tree(depth: number): fc.Arbitrary<unknown> {
  const leaf = fc.option(scalar)
  if (depth === 0) return leaf
  const below = tree(depth - 1)
  return fc.oneof(
    leaf,
    fc.array(below, { maxLength: 3 }),
    fc.dictionary(key, below, { maxKeys: 3, noNullPrototype: true }),
  )
}

const style = fc.record({
  isJson: fc.constantFrom(false, false, true),
  indent: fc.integer({ min: 2, max: 4 }),
  indentSeq: fc.boolean(),
  newline: fc.constantFrom('\n', '\r\n'),
  dice: fc.iterator(fc.nat(5), { minLength: Number.POSITIVE_INFINITY }),
})
type Style = typeof style extends fc.Arbitrary<infer T> ? T : never

function written(object: object, { isJson, newline, dice, ...options }: Style): string {
  if (isJson) return JSON.stringify(object, null, options.indent % 4).replaceAll('\n', newline)
  const document = new Document(object, { version: '1.1', aliasDuplicateObjects: false })
  let notes = 0
  const isChosen = () => dice.next().value === 0
  visit(document, {
    Collection(_, node) {
      node.flow = isChosen()
    },
    Scalar(role, node) {
      if (isChosen()) node[role === 'key' ? 'commentBefore' : 'comment'] = ` note${notes++}`
    },
  })
  return document.toString({ ...options, directives: false }).replaceAll('\n', newline)
}

/** In the order of the document. */
function possibleEdits(
  held: unknown,
  path: FieldSteps,
  value: string | number | boolean,
): FieldEdit[] {
  const set = (...steps: string[]): FieldEdit => ({
    path: [...path, ...steps],
    fix: { type: 'set', value },
  })
  const remove: FieldEdit = { path, fix: { type: 'remove' } }
  if (typeof held !== 'object') return String(held).includes('\n') ? [remove] : [remove, set()]
  const inner = Object.entries(held ?? {}).flatMap(([step, member]) =>
    possibleEdits(member, [...path, Array.isArray(held) ? Number(step) : step], value),
  )
  return Array.isArray(held)
    ? [remove, ...inner]
    : [remove, ...inner, set('yes'), set('new', 'deep')]
}

/** The same edits, made by the YAML library on its own tree. */
function expectedOf(object: object, edits: FieldEdit[]): unknown {
  const document = new Document(object, { aliasDuplicateObjects: false })
  for (const { path, fix } of edits.toReversed()) {
    for (let length = 1; length < path.length; length++) {
      const parent = path.slice(0, length)
      if (!isNode(document.getIn(parent))) document.setIn(parent, document.createNode({}))
    }
    if (fix.type === 'set') document.setIn(path, fix.value)
    else document.deleteIn(path)
  }
  return document.toJS()
}

test('any edits in any style give the intended object, and keep comments and line ends', async () => {
  const property = fc.property(tree(3), tree(3), scalar, style, (a, b, value, how) => {
    const object = { apiVersion: 'v1', kind: 'Pod', spec: { a, b } }
    const before = written(object, how)
    // The library cannot write every mix of styles and comments.
    fc.pre(parseDocument(before).errors.length === 0)
    const edits: FieldEdit[] = []
    for (const edit of possibleEdits(object.spec, ['spec'], value)) {
      if (how.dice.next().value! < 2 && !createOverlapTest(edits)(edit)) edits.push(edit)
    }
    const { text, refused } = edited(before, edits)
    const context = `${before}\n${JSON.stringify(edits)}\n${text}`
    expect(refused, context).toEqual([])
    expect(how.isJson ? JSON.parse(text) : parse(text, { version: '1.1' }), context).toEqual(
      expectedOf(object, edits),
    )
    expect(text.match(/# note\d+/g), context).toEqual(before.match(/# note\d+/g))
    expect(text.replaceAll(how.newline, ''), context).not.toMatch(/[\r\n]/)
  })
  await fc.assert(property, { numRuns: scale(60) })
})
