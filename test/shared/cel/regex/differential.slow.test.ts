import * as fc from 'fast-check'
import { RE2JS } from 're2js'
import { describe, expect, test } from 'vitest'
import { Dfa } from '#shared/cel/regex/dfa.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import { parse } from '#shared/cel/regex/parse.ts'
import { PikeVm } from '#shared/cel/regex/pike-vm.ts'
import { compileProgram } from '#shared/cel/regex/program.ts'
import type { Regex } from '#shared/cel/types.ts'
import { scale } from '#test/runner/random.ts'

/**
 * The reference, re2js. It is stricter than Go about names: group names must be unique, property
 * names need Unicode's spelling, and a name in `[: :]` can end earlier than in Go.
 */
function reference(pattern: string): Regex {
  const compiled = RE2JS.compile(pattern)
  const matches = (text: string): (string | undefined)[][] => {
    const out: (string | undefined)[][] = []
    const matcher = compiled.matcher(text)
    let end = -1
    while (matcher.find()) {
      // Go skips an empty match directly after another match.
      const isEmpty = matcher.start() === matcher.end()
      if (isEmpty && matcher.start() === end) continue
      end = matcher.end()
      out.push(
        Array.from(
          { length: compiled.groupCount() + 1 },
          (_, group) => matcher.group(group) ?? undefined,
        ),
      )
    }
    return out
  }
  return {
    groups: compiled.groupCount(),
    test: (text) => compiled.test(text),
    matches,
    replace: (text) => text,
  }
}

type Outcome<T> = { value: T } | { message: string }

function attempt<T>(run: () => T): Outcome<T> {
  try {
    return { value: run() }
  } catch (thrown) {
    // Go quotes the offending part even when it is empty.
    return { message: (thrown as Error).message.replace(/: ``$/, '') }
  }
}

const CHARACTERS = [...'abcABkKs019_- \n.é\u212aſσςßẞ🚀日', '\ufffd']

const literal = fc.constantFrom(...CHARACTERS.filter((char) => char !== '.'), '\\.', '\\*', '\\n')
const escapes = fc.constantFrom(
  ...['\\d', '\\D', '\\s', '\\S', '\\w', '\\W', '\\x41', '\\x{212a}', '\\101', '\\-'],
  ...['\\pL', '\\PL', '\\p{Lu}', '\\p{Greek}', '\\P{Greek}', '\\p{^Lu}', '\\Qa.b\\E', '\\Q\\E'],
)
const bracket = fc
  .tuple(
    fc.boolean(),
    fc.array(
      fc.oneof(
        literal,
        fc.constantFrom('a-c', 'A-Z', '0-9', 'b-k', 'é-ſ', '-', '[:alpha:]', '[:^digit:]'),
        fc.constantFrom('\\d', '\\W', '\\pL', '\\P{Lu}', '[:word:]', '🚀-🛰'),
      ),
      { minLength: 1, maxLength: 3 },
    ),
  )
  .map(([negated, parts]) => `[${negated ? '^' : ''}${parts.join('')}]`)
const repetition = fc.constantFrom(
  ...['', '', '', '', '*', '+', '?', '*?', '+?', '??'],
  ...['{2}', '{1,2}', '{0,2}?', '{2,}', '{0}', '{0,1}'],
)
const opening = fc.constantFrom('(', '(', '(?:', '(?i:', '(?s:', '(?m:', '(?U:', '(?i-s:')

const { pattern } = fc.letrec<{ pattern: string; sequence: string; atom: string }>((tie) => ({
  pattern: fc
    .array(tie('sequence'), { minLength: 1, maxLength: 3 })
    .map((alternatives) => alternatives.join('|')),
  sequence: fc
    .array(
      fc.tuple(tie('atom'), repetition).map((parts) => parts.join('')),
      { maxLength: 4 },
    )
    .map((parts) => parts.join('')),
  atom: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    literal,
    bracket,
    escapes,
    fc.constantFrom('.', '^', '$', '\\b', '\\B', '\\A', '\\z'),
    fc.tuple(opening, tie('pattern')).map(([open, inside]) => `${open}${inside})`),
  ),
}))

/** Patterns with one piece deleted or inserted; most are invalid. */
const broken = fc
  .tuple(
    pattern,
    fc.nat(20),
    fc.nat(2),
    fc.constantFrom(
      ...'()[]{}*+?|\\^$-x',
      '(?',
      '{2}',
      '\\p{',
      '}',
      ':]',
      '(?P<n>',
      '>',
      '(?i',
      '\\',
    ),
  )
  .map(([whole, at, lost, piece]) => {
    const characters = [...whole]
    characters.splice(at, lost, piece)
    return characters.join('')
  })

const text = fc.oneof(
  fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 12 }),
  fc.array(fc.constantFrom(...CHARACTERS), { maxLength: 12 }),
)
const texts = fc.array(
  text.map((characters) => characters.join('')),
  { minLength: 1, maxLength: 3 },
)

const RUNS = { numRuns: scale(1000, 400) }

describe('beside another RE2', () => {
  test('the same patterns are taken, and refused in the same words', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(pattern, broken, fc.string({ unit: 'binary', maxLength: 8 })),
        (each) => {
          const ours = attempt(() => compileRegex(each).groups)
          const theirs = attempt(() => reference(each).groups)
          if ('message' in theirs && /\\p|`\[:/i.test(theirs.message)) return
          expect(ours).toEqual(theirs)
        },
      ),
      { numRuns: scale(2000, 800) },
    )
  })

  test('the same matches with the same groups are found', async () => {
    await fc.assert(
      fc.property(pattern, texts, (each, all) => {
        const ours = attempt(() => compileRegex(each))
        const theirs = attempt(() => reference(each))
        if (!('value' in ours && 'value' in theirs)) return
        for (const one of all) {
          expect(ours.value.matches(one)).toEqual(theirs.value.matches(one))
          expect(ours.value.test(one)).toBe(theirs.value.test(one))
        }
      }),
      RUNS,
    )
  })

  test('what is for long texts and for many agrees with what is for short ones', async () => {
    await fc.assert(
      fc.property(pattern, texts, (each, all) => {
        const compiled = attempt(() => compileRegex(each))
        if (!('value' in compiled)) return
        const { node, groups } = parse(each)
        const program = compileProgram(node, groups)
        const dfa = new Dfa(program)
        const pikeVm = new PikeVm(program)
        for (const one of [...all, ...all]) {
          const [first] = compiled.value.matches(one, 1)
          const slots = pikeVm.find(one, 0)
          expect(dfa.test(one)).toBe(first !== undefined)
          expect(slots && pieces(one, slots)).toEqual(first)
        }
      }),
      RUNS,
    )
  })

  test('a replacement by the whole match changes nothing, one by marks shows where matches are', async () => {
    await fc.assert(
      fc.property(pattern, texts, (each, all) => {
        const compiled = attempt(() => compileRegex(each))
        if (!('value' in compiled)) return
        for (const one of all) {
          expect(compiled.value.replace(one, '\\0')).toBe(one)
          const marked = compiled.value.replace(one, '«\\0»')
          expect([...marked.matchAll(/«([^»]*)»/gu)].map(([, whole]) => whole)).toEqual(
            compiled.value.matches(one).map(([whole]) => whole),
          )
        }
      }),
      RUNS,
    )
  })
})

function pieces(one: string, slots: ArrayLike<number>): (string | undefined)[] {
  return Array.from({ length: slots.length / 2 }, (_, group) => {
    const from = slots[2 * group]!
    return from < 0 ? undefined : one.slice(from, slots[2 * group + 1])
  })
}
