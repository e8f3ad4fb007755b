import { expect, test } from 'vitest'
import { listBreakGlass } from '#shared/tools/fleet/inspect/namespaces.ts'
import { judgeSettings } from '#shared/tools/fleet/status/files.ts'
import { BREAK_GLASS_LABEL } from '#shared/tools/webhook/selectors.ts'

const REPORT = {
  phase: 'validate',
  version: '1.0.0',
  policySet: 'a',
  source: 'bundle',
  config: 'c',
}

test.each([
  ['the same settings', {}, []],
  ['other settings', { config: 'd' }, ['fail other-config']],
  [
    'another version, whose settings cannot be compared',
    { version: '1.1.0', config: 'd' },
    ['note other-config'],
  ],
  ['a bundle that ends within 14 days', { expires: '2027-01-15T00:00:00Z' }, ['note bundle-ends']],
  ['a bundle that ends later', { expires: '2027-01-15T00:00:01Z' }, []],
])('status judges functions with %s', (_, change, expected) => {
  const problems = judgeSettings([{ ...REPORT, ...change }], REPORT, Date.parse('2027-01-01'))
  expect(problems.map(({ level, type }) => `${level} ${type}`)).toEqual(expected)
})

test('break-glass counts only in a namespace that a webhook would cover', () => {
  const matchExpressions = [{ key: BREAK_GLASS_LABEL, operator: 'DoesNotExist' }]
  const webhooks = [{ namespaceSelector: { matchLabels: { team: 'shop' }, matchExpressions } }]
  const namespaces = [
    { name: 'open', labels: { team: 'shop', [BREAK_GLASS_LABEL]: 'false' } },
    { name: 'closed', labels: { team: 'shop' } },
    { name: 'elsewhere', labels: { [BREAK_GLASS_LABEL]: 'true' } },
  ]
  const wanted = [{ kind: 'ValidatingWebhookConfiguration', webhooks }]
  expect(listBreakGlass(namespaces, wanted)).toEqual(['open'])
})
