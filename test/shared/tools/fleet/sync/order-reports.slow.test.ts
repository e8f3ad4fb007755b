import { expect, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { findFunctionReports } from '#shared/admission/dry-run/report.ts'
import { hashOf } from '#test/fakes/review.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { type Setup, start, useFunctions } from './order-setup.ts'

useFunctions()

test.each<[string, Setup, RegExp[]]>([
  ['directly', {}, [/of bundle 5 is deployed, .*: publish them/]],
  [
    'through the API server',
    { isPrivate: true },
    [/only the dry-run Pod can test/, /of bundle 5, .*: sign these policies/],
  ],
])(
  "an operator's sync removes, and warns of the bundle it learns of %s",
  async (_, setup, first) => {
    const world = await start(setup)
    const { status, warnings } = await world.syncFiles('pods')
    expect([world.listSent(), status]).toEqual(['pods', 'synced'])
    expect(warnings).toEqual([
      ...first.map((each) => expect.stringMatching(each)),
      expect.stringMatching(/enforce less for .*secrets, and the functions run .* of bundle 5/),
    ])
  },
)

const PATH = `/v1/prod/${TOKEN}/vpol/validate`
const HASH = hashOf(`/v1/prod/${TOKEN}`).slice(0, 12)

test.each<[string, Setup, string, string]>([
  ['a policy bundle', {}, 'pods secrets', 'source=bundle sequence=5'],
  ['embedded policies', { fallsBack: true }, 'pods', 'source=fallback'],
])('functions that run %s say so after their first warning', async (_, setup, resources, end) => {
  const world = await start(setup)
  const policySet = await world.getPolicySet(resources)
  expect(await world.getWarnings(PATH)).toEqual([
    `countersign answered ${hashOf(PATH).slice(0, 12)}`,
    expect.stringContaining(
      `countersign reports ${HASH} phase=validate version=${packageVersion()} policySet=${policySet} ${end} cluster=prod mode=enforce config=`,
    ),
  ])
})

const FIELDS = 'phase=validate version=1.0.0 policySet=ab source=bundle'
const READ = { phase: 'validate', version: '1.0.0', policySet: 'ab', source: 'bundle' }

test.each([
  ['in any order, among unknown ones', `${HASH} sequence=7 new=1 ${FIELDS}`, [7]],
  ['up to the end of their header', `${HASH} ${FIELDS}", 299 - "sequence=7`, [undefined]],
  [
    'of each instance',
    `${HASH} ${FIELDS} sequence=7", 299 - "countersign reports ${HASH} ${FIELDS} sequence=8`,
    [7, 8],
  ],
  ['of no other deployment', `0123456789ab ${FIELDS}`, []],
  ['only if all are there', `${HASH} version=1.0.0`, []],
  ['only if the sequence is a number', `${HASH} ${FIELDS} sequence=soon`, []],
])('the fields of a report are read %s', (_, text, sequences) => {
  const paths = [PATH, `${PATH}/another-policy`]
  expect(findFunctionReports(paths, nodeHash, `299 - "countersign reports ${text}"`)).toEqual(
    sequences.map((sequence) => ({ ...READ, sequence })),
  )
})
