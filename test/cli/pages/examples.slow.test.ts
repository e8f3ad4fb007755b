import { expect, test } from 'vitest'
import { evaluateState } from '#cli/pages/playground/engine/evaluate.ts'
import { EXAMPLES } from '#cli/pages/playground/examples/all.ts'
import type { PlaygroundField, PlaygroundState } from '#cli/pages/playground/state.ts'
import { objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'

async function played(state: PlaygroundState) {
  const { simulations, errors, notes } = await evaluateState(state, 0)
  expect(errors).toEqual([])
  const { verdict, status, steps, object, ms } = simulations[0]!.result
  return {
    verdict,
    message: status.message,
    ms,
    calls: steps
      .flatMap(({ call, name, round }) => (call ? `${name.split('.')[0]}:${round}` : []))
      .join(' '),
    labels: objectAt(object, 'metadata', 'labels'),
    notes: notes.map(({ message }) => message).join(),
    images: objectsAt(object, 'spec', 'containers').map((each) => stringAt(each, 'image')),
    limits: objectsAt(object, 'spec', 'containers').map((each) =>
      stringAt(each, 'resources', 'limits', 'cpu'),
    ),
  }
}

type Claim = Partial<Awaited<ReturnType<typeof played>>>
type Edit = [field: PlaygroundField, from: string, to: string, then: Claim]

const admitted = (more: Claim = {}): Claim => ({ verdict: 'admitted', ...more })
const refused = (text: string): Claim => ({
  verdict: 'refused',
  message: expect.stringContaining(text),
})

/** What each example says it shows, and the edit that it suggests. */
const CLAIMS: Record<string, [Claim, Edit?]> = {
  'A Pod through the whole chain': [
    admitted({ calls: 'labels:0 mesh:0 labels:1 budget:0 scanner:0', ms: 380 }),
    ['cluster', '"shop", ', '', refused('known team')],
  ],
  'Timeouts add up': [refused('Timeout'), ['cluster', ': 20', ': 5', admitted({ ms: 10_000 })]],
  'Ignore does not cover a bad patch': [
    refused('missing path'),
    ['answers', 'annotations', 'labels', admitted()],
  ],
  'An earlier webhook never sees the sidecar': [
    admitted({ limits: ['500m', ''] }),
    ['cluster', 'Never', 'IfNeeded', admitted({ limits: ['500m', '500m'] })],
  ],
  'A lone webhook injects its sidecar twice': [
    { ...refused('Duplicate value: "proxy"'), calls: 'mesh:0 mesh:1' },
    ['cluster', 'IfNeeded', 'Never', admitted()],
  ],
  'There is no third round': [
    admitted({ calls: 'blue:0 green:0 blue:1 green:1', labels: { track: 'green' } }),
  ],
  'A webhook that matches too late is never called': [
    admitted({ calls: 'opt-in:0', labels: { mesh: 'enabled' } }),
    ['cluster', '{name: opt-in}', '{name: enrol}', admitted({ calls: 'opt-in:0 mesh:0' })],
  ],
  'A webhook that hangs is waited for twice': [
    admitted({ calls: 'legacy:0 owner:0 legacy:1', ms: 10_040 }),
  ],
  'A mutating policy reinvokes itself': [
    admitted({ labels: { app: 'web-eu-eu' } }),
    ['cluster', 'IfNeeded', 'Never', admitted({ labels: { app: 'web-eu' } })],
  ],
  'A policy denies what a webhook added': [
    refused('not from our registry: mesh.example.net/proxy:2.1'),
    ['answers', 'mesh.example.net', 'registry.example.com', admitted()],
  ],
  'A policy sees fields that are not in the manifest': [refused('may not tolerate')],
  'An update depends on who sends it': [
    refused('only the platform team'),
    ['groups', 'developers', 'platform', admitted()],
  ],
  'A MutatingPolicy rewrites the registry': [
    admitted({ images: [expect.stringMatching(/^cache/)], notes: '' }),
    [
      'cluster',
      '.filter(',
      '// ',
      admitted({ notes: expect.stringContaining('its own result again') }),
    ],
  ],
  'An image policy, as far as it works offline': [
    refused('name a version'),
    ['cluster', 'mutateDigest: false', 'mutateDigest: true', { verdict: 'undecided' }],
  ],
}

test.each(EXAMPLES)('$title', async ({ title, state }) => {
  const [claim, edit] = CLAIMS[title]!
  expect(await played(state)).toMatchObject(claim)
  if (edit === undefined) return
  const [field, from, to, then] = edit
  expect(await played({ ...state, [field]: state[field]!.replaceAll(from, to) })).toMatchObject(
    then,
  )
})
