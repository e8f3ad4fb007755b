import { describe, expect, test } from 'vitest'
import { saveToken } from '#cli/common/logins/token-files.ts'
import type { Cluster } from './deploy/fleet/cluster.ts'
import { type ClusterFiles, type Files, toToken } from './deploy/fleet/files.ts'
import { openFleet } from './deploy/fleet/fleet.ts'
import { useRegistries } from './deploy/fleet/registries.ts'

useRegistries()

const STATIC = { webhooks: { flavour: 'static' } }
const INSTALL =
  /install the files of `countersign webhooks --cluster east .*--out out\/east` on every API server/
const REMOVE = /once every API server has loaded .*`countersign sync --cluster east .*--remove`/
/** Advice to run a sync that would write nothing. */
const PLAIN_SYNC = /[rR]un `countersign sync(?![^`]*--remove)|countersign sync, then/

const east = (files: ClusterFiles = {}): Files => ({ clusters: { east: { ...STATIC, ...files } } })

const STATES = {
  answer: { isStatic: true },
  'are missing': { webhooks: [] },
  'are stored': {},
  'cannot be tested': {
    isStatic: true,
    refuse: (path: string) => (path.startsWith('POST') ? 403 : undefined),
  },
} satisfies Record<string, Partial<Cluster>>

/** A cluster that was synced with `before`, and whose config then says that its webhooks are static. */
async function open(state: keyof typeof STATES, before: Files = {}, after = east()) {
  const fleet = await openFleet(before, { east: [{ name: 'web', image: 'both' }] })
  Object.assign(fleet.clusters.east!, STATES[state])
  await fleet.edit(after)
  await saveToken(`${fleet.folder}/countersign.yaml`, 'east', toToken('east', 'first'))
  return fleet
}

describe('in a cluster whose config names static webhooks', () => {
  test.each<[string, keyof typeof STATES, number, RegExp]>([
    [
      'sync',
      'answer',
      0,
      /east: unchanged\n {2}the functions answered.*neither write nor compare/s,
    ],
    ['sync', 'answer', 0, INSTALL],
    ['sync', 'are missing', 1, /east: drift.*no static webhooks answered a dry-run Pod/s],
    ['sync', 'are stored', 1, REMOVE],
    ['sync', 'cannot be tested', 2, /error: .*may be protected in another way/],
    ['sync --check', 'cannot be tested', 0, /warning: .*may be protected in another way/],
    ['sync --remove --dry-run', 'answer', 0, /static webhooks stay until you delete their files/],
    ['audit', 'answer', 0, /^(?!.*(without webhooks|audits or warns|cannot tell)).*1 Pod/s],
    [
      'audit',
      'are missing',
      0,
      /^east .*\n {2}no static webhooks answered.*^1 cluster without webhooks/ms,
    ],
    ['audit -o json', 'cannot be tested', 0, /cannot tell whether any policy is enforced/],
    ['webhooks --cluster east', 'answer', 0, /name: validate\.countersign\.dev\.static\.k8s\.io/],
    ['webhooks --cluster east --flavour url', 'answer', 0, /these would be a second set/],
    [
      'tokens rotate --cluster east',
      'answer',
      0,
      /2\. Run `countersign webhooks --cluster east .*every API server/,
    ],
    ['clusters remove east --dry-run', 'are stored', 2, /its stored ones hide whether it does/],
  ])('%s, where they %s, exits with %i and advises no sync', async (line, state, code, said) => {
    const { out, err, ...result } = await (await open(state)).run(line)
    expect({ ...result, said: out + err }).toEqual({ code, said: expect.stringMatching(said) })
    expect(out + err).not.toMatch(PLAIN_SYNC)
  })

  test('tokens revoke keeps the token of a stored set, and says how that set goes', async () => {
    const fleet = await open('are stored', {}, east({ tokens: ['first', 'next'] }))
    const { code, err } = await fleet.run('tokens revoke --cluster east')
    expect([code, err]).toEqual([
      2,
      expect.stringMatching(/install the files .*--remove`, and revoke again/),
    ])
  })

  test('deploy says what follows', async () => {
    const result = await (await open('answer')).deploy()
    expect(result).toEqual({ code: 0, hasMoved: true, said: expect.stringMatching(INSTALL) })
    expect(result.said).not.toMatch(PLAIN_SYNC)
  })
})

test('without the key, an audit finds no webhooks and says that static ones may exist', async () => {
  const { out } = await (await open('answer', {}, {})).run('audit')
  expect(out).toMatch(
    /^east .*\n {2}the cluster has no Countersign webhooks.*static webhooks.*^1 cluster without webhooks/ms,
  )
})
