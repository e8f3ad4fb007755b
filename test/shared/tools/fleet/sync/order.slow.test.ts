import { expect, test } from 'vitest'
import { toRunRecord } from '#functions/fleet/run-record.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { type Setup, start, useFunctions } from './order-setup.ts'

useFunctions()

test.each<[string, Setup, string]>([
  ['removes for a newer bundle', {}, 'pods'],
  ['removes for a newer bundle, told through the API server', { isPrivate: true }, 'pods'],
  ['adds while it cannot tell', { isPrivate: true, running: 'secrets' }, 'configmaps secrets'],
])('it %s', async (_, setup, resources) => {
  const world = await start(setup)
  await world.publish(6, resources)
  const { sync } = await world.runNewController()
  expect([world.listSent(), sync?.outcome]).toEqual([resources, 'synced'])
})

test.each<[string, Setup, number, string, string]>([
  ['current', {}, 5, 'pods secrets', 'directly'],
  ['current', { isPrivate: true }, 5, 'pods secrets', 'through the API server'],
  ['other-policies', {}, 6, 'pods', 'directly'],
  ['other-policies', { isPrivate: true }, 6, 'pods', 'through the API server'],
  ['unknown', { isSilent: true, isPrivate: true }, 5, 'pods secrets', 'as they send no report'],
])(
  'the controller finds the functions %s (%j, bundle %i of %s, %s)',
  async (state, setup, sequence, resources) => {
    const world = await start(setup)
    await world.publish(sequence, resources)
    const run = await world.runNewController()
    const { functionsUnhealthy } = toRunRecord(run, { ms: 0, now: 0, metrics: true })
    const metric = { current: 0, 'other-policies': 1 }[state]
    expect([run.functions, functionsUnhealthy]).toEqual([state, metric])
  },
)

test.each<[string, Setup, string]>([
  ['would only add a policy', {}, 'configmaps pods secrets'],
  ['would change nothing', {}, 'pods secrets'],
])('a new controller that %s refuses an older bundle', async (_, setup, resources) => {
  const world = await start(setup)
  await world.publish(4, resources)
  const { errors, audit } = await world.runNewController()
  expect(errors).toEqual([
    expect.stringMatching(`serves policy bundle 4, but .* ${SYNC_SAYS.olderBundle(5)}`),
  ])
  expect([world.listSent(), audit]).toEqual(['pods secrets', undefined])
})
