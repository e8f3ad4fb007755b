import { expect, test } from 'vitest'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { listWarnings } from './lint-mistakes/lint.ts'

const lint = (expression: string) =>
  listWarnings(
    policyDocument({ spec: { matchConditions: [{ name: 'a', expression }] }, isValidating: true }),
  )

// biome-ignore format: one row per line
test.each([
  ["object.spec.?affinity.orValue('') == ''", /uses == .* error in Kubernetes 1.37: write !\(a != b\)/, "!(object.spec.?affinity.orValue('') != '')"],
  ['1 in object.metadata.labels', /convert the key with string\(\)/, 'string(1) in object.metadata.labels'],
  ['object.spec.hostPID.orValue(false) == false', /select the field with \.\?/, 'object.spec.?hostPID.orValue(false) == false'],
])('%s gets a warning, and its advice works', async (expression, advice, corrected) => {
  const warnings = await lint(expression)
  expect(warnings).toEqual([expect.stringMatching(advice)])
  expect(warnings[0]).toMatch(/^spec\.matchConditions\[0\]\.expression: /)
  expect(await lint(corrected)).toEqual([])
})

test('a condition that only the functions can evaluate gets none', async () => {
  expect(await lint('1 in object.metadata.labels || time.now().getHours() < 9')).toEqual([])
})
