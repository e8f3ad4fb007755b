import { describe, expect, test } from 'vitest'
import { CONFIG, POD, POLICY, PROJECT, saved, TEST } from './saved-project.ts'

const LINT = 'lint --config @/countersign.yaml'
const NO_BREAK = 'a no-break space (U+00A0) stands here: type a plain space instead'
const INVISIBLE = 'an invisible character (U+200B) stands here: delete it'
const QUOTE = 'a typographic quote (U+201C) stands here: type " instead'
const DASH = 'a typographic dash (U+2013) stands here: type - instead'
const COLON = 'a full-width colon (U+FF1A) stands here: type : instead'

/** What `lint` finds, without its summary. */
async function findings(file: string, text: string) {
  const { code, out } = await (await saved({ ...PROJECT, [file]: text })).run(LINT)
  return { code, lines: out.replaceAll(`@/${file}:`, '').split('\n').slice(0, -2) }
}
const inPolicy = (from: string, to: string) => findings('policies/a.yaml', POLICY.replace(from, to))

describe('a lookalike in a policy', () => {
  test.each([
    ['after a key', 'kind: ', 'kind:\u00a0', '3:6', NO_BREAK],
    ['as indentation', '  failureP', '\u00a0\u00a0failureP', '7:1', NO_BREAK],
    ['after a dash', '- glob', '-\u00a0glob', '15:6', NO_BREAK],
    ['after a keyword', 'Fail\n', 'Fail\u00a0\n', '7:22', NO_BREAK],
    ['after a quoted value', '/*"', '/*"\u00a0', '15:37', NO_BREAK],
    ['on an empty line', 'spec:', '\u00a0\nspec:', '6:1', NO_BREAK],
    ['in an expression', ') > 0', ')\u00a0> 0', '20:33', NO_BREAK],
    ['in the key after a message', 'expression: ', 'expression:\u00a0', '19:18', NO_BREAK],
    ['inside a key', 'attestors', 'attes\u200btors', '16:8', INVISIBLE],
    ['around a keyword', 'Fail\n', '\u201cFail\u201d\n', '7:18', QUOTE],
    ['around a string of CEL', '> 0', '> size(\u201c\u201d)', '20:41', QUOTE],
    ['for a dash', '- glob', '\u2013 glob', '15:5', DASH],
    ['for a colon', 'kind: ', 'kind\uff1a ', '3:5', COLON],
    ['around a glob', '"registry.example.com/*"', '\u201ca.io/*\u201d', '15:13', QUOTE],
    ['in a glob', '/*"', '/\u200b*"', '15:35', INVISIBLE],
  ])('%s is the only error', async (_, from, to, place, message) => {
    expect(await inPolicy(from, to)).toEqual({ code: 1, lines: [`${place}: error: ${message}`] })
  })

  test('hides no other error', async () => {
    const text = POLICY.replace('kind: ', 'kind:\u00a0').replace('Fail\n', '1\n')
    expect((await findings('policies/a.yaml', text)).lines).toEqual([
      `3:6: error: ${NO_BREAK}`,
      '7:18: error: spec.failurePolicy: Invalid value: "integer": must be of type string',
    ])
  })

  test('is a warning in a string of CEL, where the policy loads and misses images', async () => {
    const { code, lines } = await inPolicy('> 0', '> size("\u200b")')
    expect(code).toBe(0)
    expect(lines).toContain(`20:42: warning: ${INVISIBLE}`)
  })

  test.each([
    ['a comment', 'Only our', 'Only\u00a0\u201cour\u201d'],
    [
      'a message',
      'no image',
      'Erreur\u00a0:\u00a0\u201cimage\u201d \u2013 \u{1f469}\u200d\u{1f527}',
    ],
    ['a folded message', 'no image', '>-\n        no\u00a0image\n        \u201cat all\u201d'],
    ['an annotation', 'name: ours', 'name: ours\n  annotations: {a.io/b: c\u00a0d, e: f\u2013g}'],
    ['a computed message', 'message: no image', `messageExpression: '"no\u00a0\u201cimage\u201d"'`],
    ['a comment of CEL', '> 0', '> 0 // it\u2019s \u201cfine\u201d'],
    ['an escape', '> 0', '> size("\\u00a0")'],
  ])('is not spoken of in %s', async (_, from, to) => {
    expect(await inPolicy(from, to)).toEqual({ code: 0, lines: [] })
  })
})

describe.each([
  ['policies/a.yaml', POLICY],
  ['countersign.yaml', CONFIG],
])('%s', (file, text) => {
  test('has the lines of its code fence as the only errors', async () => {
    const says = 'error: a Markdown code fence is not YAML: remove this line'
    expect((await findings(file, `\`\`\`yaml\n${text}\`\`\`\n`)).lines).toEqual([
      `1:1: ${says}`,
      `${text.split('\n').length + 1}:1: ${says}`,
    ])
  })
})

describe('a lookalike in another file', () => {
  test.each([
    ['policies: ', 'policies:\u00a0', `2:10: error: ${NO_BREAK}`],
    ['name: prod', 'name: \u201cprod\u201d', `7:11: error: ${QUOTE}`],
    ['name: prod', 'name: prod\u200b', `7:15: error: ${INVISIBLE}`],
  ])('is the only error of a config, at %s', async (from, to, line) => {
    const { lines } = await findings('countersign.yaml', CONFIG.replace(from, to))
    expect(lines).toEqual([line])
  })

  test('is named in a path that is not found', async () => {
    const config = CONFIG.replace(': policies', ': policies\u00a0')
    const { run } = await saved({ ...PROJECT, 'countersign.yaml': config })
    expect((await run(LINT)).err).toContain('folder; the name has a no-break space (U+00A0)')
  })

  test.each([
    ['kind: ', 'kind:\u00a0', `2:6  ${NO_BREAK}`],
    ['skip', '\u201cskip\u201d', `6:47  ${QUOTE}`],
  ])('is named in a test file, at %s', async (from, to, says) => {
    const { run } = await saved({ 't/kyverno-test.yaml': TEST.replace(from, to) })
    expect((await run('test @/t')).out).toContain(`@/t/kyverno-test.yaml:${says}`)
  })

  test('is escaped in an unknown field of a manifest, as the API server does it', async () => {
    const { run } = await saved({ ...PROJECT, 'pod.yaml': `${POD}  hostNetwork\u00a0: true\n` })
    const { out } = await run('scan @/pod.yaml --config @/countersign.yaml')
    expect(out).toContain('unknown field "spec.hostNetwork\\u00a0"')
  })

  test.each(['scan', 'simulate -f'])('is named in a manifest that %s cannot read', async (name) => {
    const { run } = await saved({ ...PROJECT, 'pod.yaml': POD.replace('kind: ', 'kind:\u00a0') })
    const { out, err } = await run(`${name} @/pod.yaml --config @/countersign.yaml`)
    expect(out + err).toMatch(/pod\.yaml:2:6:? +a no-break space \(U\+00A0\)/s)
  })
})
