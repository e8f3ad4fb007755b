import { describe, expect, test } from 'vitest'
import { Backtracker } from '#shared/cel/regex/backtrack.ts'
import { Dfa } from '#shared/cel/regex/dfa.ts'
import { parse } from '#shared/cel/regex/parse.ts'
import { PikeVm } from '#shared/cel/regex/pike-vm.ts'
import { compileProgram, type RegexProgram } from '#shared/cel/regex/program.ts'

function program(pattern: string): RegexProgram {
  const { node, groups } = parse(pattern)
  return compileProgram(node, groups)
}

/** Patterns that cause catastrophic backtracking in a naive matcher. */
const CATASTROPHES: readonly [pattern: string, text: (size: number) => string][] = [
  ['(a*)*b', (size) => 'a'.repeat(size)],
  ['(x+x+)+y', (size) => 'x'.repeat(size)],
  ['(a|aa)+$', (size) => `${'a'.repeat(size)}b`],
  ['(?:a?){20}a{20}b', (size) => 'a'.repeat(size)],
  ['^(([a-z])+.)+[A-Z]([a-z])+$', (size) => 'a'.repeat(size)],
  ['(.*)*(.*)*(.*)*x', (size) => 'ab'.repeat(size / 2)],
  [`${'(?:'.repeat(50)}a*${')*'.repeat(50)}b`, (size) => 'a'.repeat(size)],
  ['(?:a|b)*a(?:a|b){10}c', (size) => 'abbabaab'.repeat(size / 8)],
  ['(?m)^(\\s*\\w+\\s*,?)*;$', (size) => 'word, '.repeat(size / 6)],
]

describe('steps grow with the text as the text does, and are never more than instructions times characters', () => {
  test.each(CATASTROPHES)('%s', (pattern, textOf) => {
    const compiled = program(pattern)
    const size = compiled.ops.length
    // Every repeated visit to an instruction directly follows a first visit to another.
    const most = (text: string) => 3 * size * (text.length + 1)
    for (const text of [textOf(240), textOf(4800)]) {
      const dfa = new Dfa(compiled)
      expect(dfa.test(text)).toBe(false)
      expect(dfa.steps).toBeLessThanOrEqual(most(text))
      const pikeVm = new PikeVm(compiled)
      expect(pikeVm.find(text, 0)).toBeUndefined()
      expect(pikeVm.steps).toBeLessThanOrEqual(most(text))
    }
    const short = textOf(240)
    const backtracker = new Backtracker(compiled)
    expect(backtracker.find(short, 0)).toBeUndefined()
    expect(backtracker.steps).toBeLessThanOrEqual(most(short))
  })

  test('an automaton that has been through a text takes no more steps for it', () => {
    const dfa = new Dfa(program('(a|b)*c[d-f]+'))
    expect(dfa.test('ababc')).toBe(false)
    const { steps } = dfa
    expect(dfa.test('ababc')).toBe(false)
    expect(dfa.steps).toBe(steps)
  })

  test('an automaton that would have very many states forgets, and is still right and linear', () => {
    // One state for each of 2^16 histories.
    const compiled = program('(?:a|b)*a(?:a|b){16}c')
    const dfa = new Dfa(compiled)
    let text = ''
    for (let i = 1; text.length < 24_000; i = (i * 48271) % 2147483647) text += i % 2 ? 'a' : 'b'
    expect(dfa.test(text)).toBe(false)
    expect(dfa.test(`${text}a${'b'.repeat(16)}c`)).toBe(true)
    expect(dfa.steps).toBeLessThanOrEqual(3 * compiled.ops.length * 2 * text.length)
  })
})

describe('a long text gives what a short one gives', () => {
  test.each([
    ['a match far behind', '(a+)(b)?c', 'aabc'],
    ['a boundary', '\\bword\\b', 'word'],
    ['characters outside the first plane', '([🚀-🛰]+)x', '🚀🛰x'],
    ['without regard to case', '(?i)(STRASSE|straße)', 'STRAẞE'],
  ])('%s', (_, pattern, text) => {
    const compiled = program(pattern)
    const before = '- '.repeat(30_000)
    expect(new Dfa(compiled).test(before + text)).toBe(true)
    const short = Array.from(new Backtracker(compiled).find(text, 0) ?? [])
    expect(Array.from(new PikeVm(compiled).find(before + text, 0) ?? [])).toEqual(
      short.map((at) => (at < 0 ? at : at + before.length)),
    )
    expect(short.slice(0, 2)).toEqual([0, text.length])
  })
})
