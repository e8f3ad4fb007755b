import { afterAll, beforeAll, expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MIB } from '#shared/limits/units.ts'
import type { FetchPort, MemoryPort } from '#shared/ports.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  callFor,
  createWorld,
  podWith,
  policyText,
  requestFor,
  said,
  type World,
} from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { serve } from './serving.ts'

useHeldTimers()

const TYPE = 'https://spdx.dev/Document'
const spec = `  attestations: [{name: sbom, intoto: {type: "${TYPE}"}}]`
const COUNT = 'verifyAttestationSignatures(i, attestations.sbom, [attestors.release])'
const READS = `${COUNT} > 0 && extractPayload(i, attestations.sbom).predicate.license == 'MIT'`
const requiring = (expression: string) =>
  `    - expression: "images.containers.all(i, ${expression})"`

let world: World
/** Images with an SBOM of 1 MiB. The last one has another license. */
const images: string[] = []
beforeAll(async () => {
  world = await createWorld()
  for (const license of ['MIT', 'MIT', 'MIT', 'GPL']) {
    const image = await world.push(`sbom-${images.length}`, [])
    const predicate = { license, padding: 'x'.repeat(MIB) }
    await attest(image.target, image, world.signers.release, {
      predicateType: TYPE,
      predicate,
      layout: 'dsse',
    })
    images.push(image.pinned)
  }
})
afterAll(() => world.close())

test(
  'images whose SBOMs do not fit the memory together are judged one after the other',
  FULL_ONLY,
  async () => {
    let [underWay, most] = [0, 0]
    const counting: FetchPort = async (url, init) => {
      if (!url.includes('/blobs/')) return fetch(url, init)
      most = Math.max(most, ++underWay)
      const response = await fetch(url, init)
      const body = await response.arrayBuffer()
      underWay--
      return new Response(body, response)
    }
    const platform = { sharesQuestions: true, maxReviewMemoryBytes: 2 * MIB, fetch: counting }
    const { send } = await serve(world, { spec, validations: requiring(READS), platform })
    const answers = await Promise.all(
      [...images, ...images].map((image) => send('validate', image)),
    )
    const verdicts = [true, true, true, false]
    expect(answers.map(({ allowed }) => allowed)).toEqual([...verdicts, ...verdicts])
    expect(most).toBe(1)
  },
)

const full = (): never => {
  throw new AdmissionError('TOO_MANY_REVIEWS', 'no room')
}
/** An instance that has room for no single thing above this size. */
const upTo = (most: number): MemoryPort => ({
  add() {},
  reserve: async (bytes) => (bytes > most ? full() : { arrive() {}, shrink() {} }),
})

test.each<[string, string, MemoryPort, RegExp]>([
  [
    'a block list is inconclusive without room for a manifest',
    `${COUNT} == 0`,
    { ...upTo(100 * MIB), add: full },
    /could not .*no room/,
  ],
  [
    'a block list is inconclusive without room for the download',
    `${COUNT} == 0`,
    upTo(MIB),
    /could not .*no room/,
  ],
  [
    'a block list is inconclusive without room for verifying',
    `${COUNT} == 0`,
    upTo(2 * MIB),
    /could not .*no room/,
  ],
  [
    'a payload is not read without room for its values',
    READS,
    upTo(4 * MIB),
    /failed to get payload: no room/,
  ],
  [
    'a policy that reads no payload needs no such room',
    `${COUNT} > 0`,
    upTo(4 * MIB),
    /^admitted$/,
  ],
])('%s', async (_, expression, memory, expected) => {
  const engine = await world.engine([
    policyText(world.keys, { spec, validations: requiring(expression) }),
  ])
  const decision = await engine.validate(requestFor(podWith([images[0]!])), callFor({ memory }))
  expect(said(decision)).toMatch(expected)
})
