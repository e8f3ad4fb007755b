import { expect, test } from 'vitest'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { type Setup, start, useFunctions } from './order-setup.ts'

useFunctions()

test.each<[string, Setup, string]>([
  ['asks the functions', {}, 'pods'],
  ['asks through the API server', { isPrivate: true }, 'pods'],
])('a new controller that %s refuses an older bundle', async (_, setup, resources) => {
  const world = await start(setup)
  await world.publish(4, resources)
  const { errors, audit } = await world.runNewController()
  expect(errors).toEqual([
    expect.stringMatching(`serves policy bundle 4, but .* ${SYNC_SAYS.olderBundle(5)}`),
  ])
  expect([world.listSent(), audit]).toEqual(['pods secrets', undefined])
})

test.each<[string, Setup, number, string, RegExp]>([
  ['send no report', { isSilent: true, isPrivate: true }, 6, 'pods', /did not say/],
  ['use the same embedded policies', { fallsBack: true }, 4, 'pods', /has not loaded its policy/],
  ['run another bundle of that sequence', {}, 5, 'pods', /of bundle 5, which may be newer/],
  [
    'are private and are sent no Pod',
    { isPrivate: true, running: 'configmaps secrets' },
    6,
    'configmaps',
    /did not say/,
  ],
])('it removes nothing if the functions %s', async (_, setup, sequence, resources, why) => {
  const world = await start(setup)
  const before = world.listSent()
  await world.publish(sequence, resources)
  const { sync, warnings } = await world.runNewController()
  expect([world.listSent(), sync?.outcome]).toEqual([before, 'drift'])
  const warning = warnings.find((each) => each.startsWith('nothing was written'))
  expect(warning).toMatch(/enforce less for .*secrets/)
  expect(warning).toMatch(why)
})
