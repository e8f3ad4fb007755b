import { expect, test } from 'vitest'
import { annotated, GLOB, lint, matching, testErrors, variable } from './variables-setup.ts'

// biome-ignore format: one row per line
testErrors([
  ["Flux's variable in a glob", [matching(`${variable('REGISTRY')}/shop/*`)], GLOB, `Flux variable ${variable('REGISTRY')}`],
])

test('a variable in an annotation that decides is refused', async () => {
  const document = annotated({ 'countersign.dev/pin': variable('PIN') })
  expect(await lint({ 'a.yaml': [document] })).toMatchObject([{ severity: 'error' }])
})
