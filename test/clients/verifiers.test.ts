// @module-tag full
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import pLimit from 'p-limit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import * as z from 'zod'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { collectFixtures } from './verifiers/collect.ts'
import { askCosign } from './verifiers/cosign.ts'
import type { Answer, Fixture } from './verifiers/fixture.ts'
import { askLibrary } from './verifiers/library.ts'

const OTHERS = ['cosign', 'library'] as const
type Other = (typeof OTHERS)[number]

const TESTS = z.array(z.string()).default([])
const DIFFERENCES = z
  .array(
    z.strictObject({
      reason: z.string().min(20),
      ours: z.enum(['verified', 'rejected', 'inconclusive']),
      both: TESTS,
      cosign: TESTS,
      library: TESTS,
    }),
  )
  .parse(parse(readFileSync(new URL('./verifiers/differences.yaml', import.meta.url), 'utf8')))

/** The tests in which this verifier is meant to differ, each with our verdict. */
const listIntended = (other: Other) =>
  DIFFERENCES.flatMap((each) =>
    [...each.both, ...each[other]].map((test) => ({ test, ours: each.ours })),
  )

const isSame = (listed: { test: string; ours: string }, { test, ours }: Fixture) =>
  listed.test === test && listed.ours === ours.status

const decode = (base64: string) => `${Buffer.from(base64, 'base64')}`
const readBundle = ({ signed }: Fixture) => ('bundle' in signed ? decode(signed.bundle) : '')
const hasEntry = (fixture: Fixture) => readBundle(fixture).includes('"canonicalizedBody"')
const hasPromise = (fixture: Fixture) => readBundle(fixture).includes('"signedEntryTimestamp"')

/** The kinds of fixture, with how many of each we and the other verifier must both accept, and both refuse. A recording that misses a kind fails here. */
const KINDS: readonly [
  name: string,
  accepted: number,
  refused: number,
  is: (fixture: Fixture) => boolean,
][] = [
  ['all', 350, 350, () => true],
  ['keyed', 180, 140, ({ signer }) => 'key' in signer],
  ['keyless', 100, 160, ({ signer }) => 'identities' in signer],
  ["of a company's CA", 15, 20, ({ signer }) => 'pinned' in signer],
  ['in Rekor v1', 70, 100, hasPromise],
  ['in Rekor v2', 8, 10, (fixture) => hasEntry(fixture) && !hasPromise(fixture)],
  ['with a timestamp', 45, 60, (fixture) => readBundle(fixture).includes('"signedTimestamp"')],
  [
    'an envelope in a bundle',
    120,
    80,
    (fixture) => readBundle(fixture).includes('"dsseEnvelope":{'),
  ],
  ['a signature in a tag', 60, 90, ({ signed }) => 'signature' in signed],
  ['an attestation in a tag', 25, 8, ({ signed }) => 'layer' in signed && !('signature' in signed)],
]

describe.skipIf(isMissing('cosign'))('the Sigstore fixtures of our tests', () => {
  let workspace: Workspace
  let results: ({ fixture: Fixture } & Record<Other, Answer>)[]

  beforeAll(async () => {
    workspace = new Workspace()
    const registry = await startRegistry()
    workspace.onClose(() => registry.close())
    const fixtures = await collectFixtures(workspace)
    const [library, cosign] = await Promise.all([
      askLibrary(workspace, fixtures),
      pLimit(availableParallelism()).map(fixtures, (each) => askCosign(workspace, registry, each)),
    ])
    results = fixtures.map((fixture, at) => ({
      fixture,
      cosign: cosign[at]!,
      library: library[at]!,
    }))
    for (const other of OTHERS) console.log(summarize(other))
  }, 900_000)
  afterAll(() => workspace.close())

  /** The fixtures that we verify and the other verifier refuses, or the other way round. */
  const findDiffering = (other: Other) =>
    results.filter(
      (result) => result[other].accepts !== (result.fixture.ours.status === 'verified'),
    )

  const summarize = (other: Other) => {
    const verified = results.filter(({ fixture }) => fixture.ours.status === 'verified').length
    const accepted = findDiffering(other).filter((result) => result[other].accepts).length
    const refused = findDiffering(other).length - accepted
    return `${other} accepts ${verified - refused} of the ${verified} signatures that we verify, and ${accepted} of the other ${results.length - verified}`
  }

  describe.each(OTHERS)('with %s', (other) => {
    test('differ only as differences.yaml lists', () => {
      const unlisted = findDiffering(other)
        .filter(({ fixture }) => !listIntended(other).some((listed) => isSame(listed, fixture)))
        .map(({ fixture: { test, ours }, ...answers }) => ({ test, ours, ...answers }))
      const advice =
        'if ours is right, add the test to test/clients/verifiers/differences.yaml, with the reason'
      expect(unlisted, advice).toEqual([])
    })

    test('still differ wherever differences.yaml says so', () => {
      const differing = findDiffering(other)
      const gone = listIntended(other).filter(
        (listed) => !differing.some(({ fixture }) => isSame(listed, fixture)),
      )
      expect(gone, 'remove these from test/clients/verifiers/differences.yaml').toEqual([])
    })

    test.each(KINDS)(
      '%s: at least %i are accepted by both, and %i refused by both',
      (_, accepted, refused, is) => {
        const count = (accepts: boolean) =>
          results.filter(
            (result) =>
              is(result.fixture) &&
              result[other].accepts === accepts &&
              (result.fixture.ours.status === 'verified') === accepts,
          ).length
        expect(count(true)).toBeGreaterThanOrEqual(accepted)
        expect(count(false)).toBeGreaterThanOrEqual(refused)
      },
    )
  })
})
