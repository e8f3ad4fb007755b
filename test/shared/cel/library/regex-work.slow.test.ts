import { describe, expect, test } from 'vitest'
import { CEL_POLICY_COST } from '#shared/limits/cel.ts'
import { testVariants } from '#test/runner/variants.ts'
import { run } from '#test/shared/cel/run.ts'

const TOO_MUCH = {
  kind: 'error',
  code: 'evaluation',
  message: 'the evaluation does far more work than its cost pays for',
}

/** Its first alternative reads to the end of the text before the second one matches. */
const PLACEHOLDER = String.raw`r'\$\{[^}]*\}|\$[A-Z_]+'`
const open = (times: number) => '${ $A'.repeat(times)

/** A text of a and b without a period, so that an automaton keeps meeting new states. */
function drawText(length: number): string {
  let text = ''
  for (let at = 1; text.length < length; at = (at * 48271) % 2147483647) text += at % 2 ? 'a' : 'b'
  return text
}

const evaluate = (expression: string, x: unknown, budget = { limit: CEL_POLICY_COST, spent: 0 }) =>
  run(expression, { x }, { profile: 'kyverno', budget })

describe('a search whose work is far beyond its cost ends in an error', () => {
  testVariants<[string, string, () => unknown]>(
    [
      ['findAll', `x.findAll(${PLACEHOLDER})`, () => open(40_000)],
      ['replace', `regex.replace(x, ${PLACEHOLDER}, '') == '' || true`, () => open(40_000)],
      ['matches', "x.matches('a[ab]{900}c')", () => drawText(200_000)],
      ['extractAll', `regex.extractAll(x, ${PLACEHOLDER})`, () => open(40_000)],
      ['find', "x.find('[a-z]{1,253}[.]x')", () => 'a'.repeat(500_000)],
      ['extract', "regex.extract(x, '[a-z]{1,253}[.]x')", () => 'a'.repeat(500_000)],
      [
        'many short texts',
        `x.map(each, each.findAll(${PLACEHOLDER}))`,
        () => Array(200).fill(open(400)),
      ],
    ],
    (_, at) => at < 3,
  )('%s', (_, expression, makeInput) => {
    expect(evaluate(expression, makeInput())).toMatchObject(TOO_MUCH)
  })

  test('the expressions of a policy share the bound', () => {
    const budget = { limit: CEL_POLICY_COST, spent: 0 }
    const search = () => evaluate(`size(x.findAll(${PLACEHOLDER}))`, open(1500), budget)
    expect(search()).toMatchObject({ kind: 'value' })
    expect(search()).toMatchObject(TOO_MUCH)
  })
})

test.each([
  ['pairs', String.raw`r'\w+=\w+'`, 'name=value and other words\n'],
  ['passwords', String.raw`r'(?i)(password|token)\s*=\s*\S+'`, 'token = 1 and some words\n'],
  ['closed placeholders', PLACEHOLDER, 'the home is at $' + '{HOME} ok\n'],
])('finding the %s in a ConfigMap of 1 MB uses under a tenth of the bound', (_, pattern, line) => {
  const budget = { limit: CEL_POLICY_COST, spent: 0, work: 0 }
  const outcome = evaluate(`size(x.findAll(${pattern})) == 40000`, line.repeat(40_000), budget)
  expect(outcome).toMatchObject({ kind: 'value', value: true })
  expect(budget.work).toBeLessThan(100_000_000)
})
