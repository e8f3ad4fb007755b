import { expect, test } from 'vitest'
import { webhook } from '#cli/pages/playground/examples/parts.ts'
import { evaluate, imagePolicy, shown } from './evaluate-setup.ts'

test('a webhook without an answer leaves the verdict open', async () => {
  expect((await shown({ cluster: webhook('Validating', 'a') })).headline).toBe('Undecided')
})

test.each([
  ['true', 'admitted'],
  ['false', 'refused'],
])('a ValidatingPolicy that gives %s is answered in the page', async (expression, verdict) => {
  const cluster = imagePolicy(expression)
    .replace('ImageValidating', 'Validating')
    .replace(/^ {2}(matchImageReferences|attestors).*/gm, '')
  expect(await evaluate({ cluster })).toMatchObject({
    errors: [],
    simulations: [{ result: { verdict } }],
  })
})
