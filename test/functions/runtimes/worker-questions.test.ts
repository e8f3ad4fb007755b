import { expect, test } from 'vitest'
import { answerDirectly, isDirectQuestion } from '#functions/runtimes/worker-questions.ts'

// The suite `infra` asks a Worker in workerd.

const KEY = 'a'.repeat(64)
const URL = 'https://admission.shop.dev/v1/check'

test.each([
  { name: "the version's key is a question", isQuestion: true },
  { name: 'another key is none', sent: `Bearer ${'b'.repeat(64)}` },
  { name: 'the start of the key is none', sent: `Bearer ${KEY.slice(1)}` },
  { name: 'no key is none', sent: '' },
  { name: 'any key is none for a version without one', env: {}, sent: 'Bearer undefined' },
  { name: 'an empty key is none', env: { COUNTERSIGN_CHECK_KEY: '' }, sent: 'Bearer ' },
  {
    name: 'a key that could be guessed is none',
    env: { COUNTERSIGN_CHECK_KEY: 'a' },
    sent: 'Bearer a',
  },
  { name: 'another method is none', method: 'PUT' },
  { name: "a webhook's path is none", url: 'https://admission.shop.dev/v1/prod/v1/check' },
])('a request with $name', (row) => {
  const {
    env = { COUNTERSIGN_CHECK_KEY: KEY },
    sent = `Bearer ${KEY}`,
    method = 'POST',
    url = URL,
  } = row
  const request = new Request(url, { method, headers: { authorization: sent } })
  expect(isDirectQuestion(request, env)).toBe(row.isQuestion ?? false)
})

test('a version that cannot start says so itself', async () => {
  const start = () => {
    throw new Error('no policies')
  }
  const response = await answerDirectly(new Request(URL, { method: 'POST', body: '{}' }), start, {})
  expect([response.status, await response.json()]).toEqual([
    500,
    { error: expect.stringContaining('no policies') },
  ])
})
