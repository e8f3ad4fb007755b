import { expect, test } from 'vitest'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { CONFIG, saved } from './saved-project.ts'

async function lint(expression: string) {
  const spec = { matchConditions: [{ name: 'a', expression }] }
  const { run } = await saved({
    'a.yaml': JSON.stringify(policyDocument({ spec, isValidating: true })),
  })
  const { code, err } = await run('lint @/a.yaml --strict')
  return { code, notes: err.match(/^note: .*/gm) ?? [] }
}

// biome-ignore format: one row per line
test.each([
  ["object.spec.?affinity.orValue('') == ''", /uses == .* error in Kubernetes 1.37: write !\(a != b\)/, "!(object.spec.?affinity.orValue('') != '')"],
  ['1 in object.metadata.labels', /convert the key with string\(\)/, 'string(1) in object.metadata.labels'],
  ['object.spec.hostPID.orValue(false) == false', /select the field with \.\?/, 'object.spec.?hostPID.orValue(false) == false'],
])('%s gets a note that fails nothing, and its advice works', async (expression, advice, corrected) => {
  const { code, notes } = await lint(expression)
  expect([code, notes]).toEqual([0, [expect.stringMatching(advice)]])
  expect(notes[0]).toMatch(/^note: @\/a\.yaml:1:1: spec\.matchConditions\[0\]\.expression: /)
  expect(await lint(corrected)).toEqual({ code: 0, notes: [] })
})

test('a condition that only the functions can evaluate gets none', async () => {
  expect((await lint('1 in object.metadata.labels || time.now().getHours() < 9')).notes).toEqual([])
})

test.each([
  ['', 0, 0],
  ['defaults: "0.7"\n', 1, 1],
])('with %j in the config, --strict exits with %i', async (line, exitCode, findings) => {
  const spec = { matchConditions: [{ name: 'a', expression: '1 in object.metadata.labels' }] }
  const { run } = await saved({
    'countersign.yaml': line + CONFIG,
    'policies/a.yaml': JSON.stringify(policyDocument({ spec, isValidating: true })),
  })
  const { code, out, err } = await run('lint --config @/countersign.yaml --strict -o json')
  const found = JSON.parse(out).findings.map(({ path }: { path: string }) => path)
  expect([code, found]).toEqual([
    exitCode,
    Array(findings).fill('spec.matchConditions[0].expression'),
  ])
  expect(err.includes('convert the key with string()')).toBe(findings === 0)
})
