import { describe, expect, test } from 'vitest'
import { MIB } from '#shared/limits/units.ts'
import { POD, webhooks } from './input/manifests.ts'
import { play } from './play.ts'

const HOOKS = Array.from({ length: 40 }, (_, at) => ({
  name: `h${at}.example.com`,
  failurePolicy: 'Ignore',
}))
const LONG = { http: { status: 500, body: 'x'.repeat(4 * MIB) } }
const COPY = { op: 'copy', from: '/metadata', path: '/other' }

describe('the work that the webhooks of one request cause', () => {
  test.each([
    ['long answers in turn', 'Mutating', LONG, 3],
    ['long answers side by side', 'Validating', LONG, 3],
    ['patches that may multiply the object', 'Mutating', { patch: Array(20).fill(COPY) }, 4],
  ] as const)('ends undecided after a few %s', async (_, type, answer, heard) => {
    const { verdict, steps } = await play(
      [webhooks(type, ...HOOKS)],
      { object: POD },
      { answers: { '*': answer } },
    )
    expect(verdict).toBe('undecided')
    expect(steps.filter(({ call, outcome }) => call && outcome !== 'unknown')).toHaveLength(heard)
  })

  test('takes the time of one call, however many validate', async () => {
    const answers = { '*': { delaySeconds: 2 } }
    const result = await play([webhooks('Validating', ...HOOKS)], { object: POD }, { answers })
    expect(result).toMatchObject({ verdict: 'admitted', ms: 2000 })
  })
})
