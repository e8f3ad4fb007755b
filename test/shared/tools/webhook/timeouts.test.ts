import { expect, test } from 'vitest'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { OPTIONS } from './generate-setup.ts'
import { compiled, POD_RULE } from './policies.ts'

const TRIAL = { validationActions: ['Audit'] }
const OPEN = { failurePolicy: 'Ignore' }

const inTeam = (team: string) => ({
  ...OPEN,
  matchConstraints: { resourceRules: [POD_RULE], namespaceSelector: { matchLabels: { team } } },
})

// The numbers are the seconds of mutate and then of validate, and mutate may be called twice.
// biome-ignore format: one row per line
test.each<[string, object[], string, number]>([
  ['of one trial stay', [TRIAL], '10 10', 0],
  ['of two trials are shortened', [TRIAL, TRIAL], '5 5 10 10', 0],
  ['of a trial are shortened before those of a policy that denies', [OPEN, TRIAL], '10 1 10 5', 0],
  ['of two denying policies that fail open are shortened, with a note', [OPEN, OPEN], '6 6 6 6', 2],
  ['that fail closed stay', [{}, OPEN, OPEN], '10 6 6 10 6 6', 2],
  ['that no Pod meets together stay', [inTeam('a'), inTeam('b'), {}], '10 10 10 10 10 10', 0],
])('without the verified list, the timeouts %s', async (_, specs, expected, noted) => {
  const documents = specs.map((spec, at) => ({
    name: `p${at}`,
    spec: { ...spec, webhookConfiguration: { timeoutSeconds: 10 } },
  }))
  const { configurations, notes } = await generateWebhooks(await compiled(...documents), OPTIONS)
  const seconds = configurations.flatMap(({ webhooks }) => webhooks.map((it) => it.timeoutSeconds))
  expect([seconds.join(' '), notes.length]).toEqual([expected, noted])
})
