import { describe, expect, test } from 'vitest'
import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import { isReference } from '#shared/image/reference.ts'
import { listGlobStarts, mayOverlap } from '#shared/policy/analysis/glob-starts.ts'
import { createOverlapTest, mayShareImages } from '#shared/policy/analysis/own-evidence.ts'
import { findSharedImage } from '#shared/policy/analysis/shared-image.ts'
import { policiesOf } from '#test/fakes/world.ts'
import { Random } from '#test/generator/random.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { listSeeds } from '#test/runner/random.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'

const DIGEST = `@sha256:${'1a'.repeat(32)}`

test.each([
  ['r.io/acme/*:1.*', 'r.io/acme/db:*', true],
  ['r.io/*/db:*', 'r.io/acme/*', true],
  ['r.io/acme/{db,web}:[12].*', 'r.io/acme/w?b:2*', true],
  ['nginx:1.*', 'index.docker.io/library/*:*-alpine', true],
  ['r.io:443/acme/*:1.*', 'r.io/acme/db:*', true],
  [String.raw`\[::1\]:5000/*:1.*`, String.raw`\[::1\]:5000/db:*`, true],
  [`r.io/acme/db${DIGEST}`, 'r.io/acme/*:1.*', true],
  ['r.io/acme/*:1*', 'r.io/acme/db:2.*', true],
  ['r.io/acme/*:1.*', 'r.io/acme/db:2.*', false],
  ['r.io/acme/db:1.*', 'r.io/acme/db:2.*', false],
  ['r.io/acme/*-operator:*', 'r.io/acme/db:*', false],
  ['*.dkr.ecr.*.amazonaws.com/*', 'r.io/acme/db:*', false],
  ['docker.io/*', 'r.io:5000/acme/db:*', false],
])('whether %s and %s share an image is %s', (one, other, isShared) => {
  expect(findSharedImage([one], [other]) !== undefined).toBe(isShared)
  expect(findSharedImage([other], [one]) !== undefined).toBe(isShared)
})

const combine = (...lists: string[][]) =>
  lists.reduce((texts, list) => texts.flatMap((text) => list.map((each) => text + each)))

const IMAGES = combine(
  ['r.io/', 'r.io:5000/', 'eu.r.io/', ''],
  ['db', 'web', 'acme/db', 'acme/web', 'acme/db-operator', 'other/db'],
  [':1.0', ':2.0-rc', '', `:2.0${DIGEST}`],
)
const GLOBS = [
  ['r.io/', 'r.io/', 'r.io:443/', 'r.io:*/', '*.io/', '*/', '*', '', 'docker.io/', '*.docker.io/'],
  [
    'db',
    '*',
    '*',
    'acme/*',
    'acme/db',
    '*/db',
    'library/*',
    'acme/{db,web}',
    '*-operator',
    '[a-d]?',
  ],
  [':*', ':*', '*', ':1.*', ':2.*', ':1*', ':*-rc', '', ':latest', '@*', DIGEST, ':2.0@sha256:*'],
]

/** A policy that denies does not load with a glob that names no tag. */
const ON_TRIAL = { validationActions: ['Audit'] }

describe('with random globs', FULL_ONLY, () => {
  test.each(listSeeds(1))(
    'no test for overlapping globs misses an image that admission matches with both (seed %i)',
    async (seed) => {
      const random = new Random(seed)
      const globs = Array.from({ length: 24 }, () =>
        GLOBS.map((each) => random.pick(each)).join(''),
      )
      const documents = globs.map((glob, at) =>
        JSON.stringify(policyDocument({ ...ON_TRIAL, matchImageReferences: [{ glob }] }, `p${at}`)),
      )
      const all = (await prepareImagePolicies(await policiesOf(documents))).map((prepared) => ({
        prepared,
        glob: globs[Number(prepared.policy.name.slice(1))]!,
        images: IMAGES.filter((image) => matchesName(prepared, image)),
      }))
      let overlaps = 0
      for (const [at, one] of all.entries()) {
        for (const other of all.slice(0, at)) {
          const shared = one.images.find((image) => other.images.includes(image))
          const found = findSharedImage([one.glob], [other.glob])
          const about = `${one.glob} and ${other.glob}, for ${shared ?? found}`
          if (found !== undefined) {
            const matches = [one, other].map(({ prepared }) => matchesName(prepared, found))
            expect([isReference(found), ...matches], about).toEqual([true, true, true])
          }
          if (shared === undefined) continue
          overlaps++
          const [first, second] = [one.prepared.policy, other.prepared.policy]
          const answers = [
            found !== undefined,
            mayOverlap(listGlobStarts(one.glob), listGlobStarts(other.glob)),
            mayShareImages(first, second),
            createOverlapTest([first, second])(first),
          ]
          expect(answers, about).toEqual([true, true, true, true])
        }
      }
      expect(overlaps).toBeGreaterThan(0)
    },
  )
})
