import { describe, expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine } from '#shared/engine/types.ts'
import { admit, callFor, patched, podWith, requestFor, said } from '#test/fakes/world.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  attested,
  BUILT,
  image,
  PROVENANCE,
  policy,
  useWorld,
  VULN,
  world,
} from '../attestations/setup.ts'
import { defaultDeny, GOOD, perPlatform, pushIndex } from '../platforms/setup.ts'
import {
  ALL,
  admitAfterSecond,
  asPrinted,
  forAll,
  LATER_MS,
  SIGNATURES,
  sign,
  signed,
  warmUp,
  withFour,
} from './several-attestors-setup.ts'

useWorld()

const ATTESTATIONS = `verifyAttestationSignatures(image, attestations.slsa, ${ALL})`
/** The registry requests of mutate and of validate for an admitted Pod. Each has its own instance. */
async function countRequests([first, second]: readonly [Engine, Engine], name: string) {
  const { requests } = world.registry
  const pod = podWith([name])
  requests.length = 0
  const final = patched(pod, await first.mutate(requestFor(pod), callFor()))
  const mutate = requests.length
  expect(said(await second.validate(requestFor(final), callFor()))).toBe('admitted')
  return { mutate, validate: requests.length - mutate }
}

describe('a known signature that passes the policy', () => {
  testVariants([
    [
      'one attestor',
      signed,
      () => policy({ spec: asPrinted('verifyImageSignatures(image, [attestors.release])') }),
    ],
    ['four attestors', signed, () => withFour(asPrinted(SIGNATURES))],
    ['four attestors of an attestation', attested, () => withFour(asPrinted(ATTESTATIONS))],
    [
      'a signature or an attestation',
      attested,
      () => withFour(asPrinted(SIGNATURES, ATTESTATIONS)),
    ],
    [
      'each platform',
      () => pushIndex([GOOD, GOOD]),
      () => perPlatform(withFour(asPrinted(ATTESTATIONS))),
    ],
  ])('needs no registry in validate, or for a later Pod: %s', async (_, push, text) => {
    const { pinned } = await push()
    const engines = [await world.engine([text()]), await world.engine([text()])] as const
    const cold = await countRequests(engines, pinned)
    world.clock.now += LATER_MS
    const warm = await countRequests(engines, pinned)
    expect([cold.validate, warm.mutate, warm.validate]).toEqual([0, 0, 0])
  })

  test('is evidence for default deny', async () => {
    const { pinned } = await signed()
    const engine = await world.engine([withFour(asPrinted(SIGNATURES)), defaultDeny()])
    await countRequests([engine, engine], pinned)
    world.clock.now += LATER_MS
    expect(await countRequests([engine, engine], pinned)).toEqual({ mutate: 0, validate: 0 })
  })

  test('does not keep default deny from a signature, if it is only an attestation', async () => {
    const one = await image()
    const either = withFour({
      ...asPrinted(SIGNATURES, ATTESTATIONS),
      attestations: [{ name: 'slsa', intoto: { type: VULN } }],
    })
    await attest(one.target, one, world.signers.release, { ...PROVENANCE, predicateType: VULN })
    const engine = await world.engine([either, defaultDeny()])
    const isAllowed = async () => (await admit(engine, podWith([one.pinned]))).validated.allowed
    expect(await isAllowed()).toBe(false)
    await sign(one, 'other')
    world.clock.now += LATER_MS
    expect(await isAllowed()).toBe(true)
  })
})

describe('a second signature that comes while the first is cached', () => {
  const COUNT = `"count " + string(images.containers.map(image, ${SIGNATURES})[0])`

  test('is counted in an audit annotation', async () => {
    const auditAnnotations = [{ key: 'signatures', valueExpression: COUNT }]
    const { applied } = await admitAfterSecond({ ...asPrinted(SIGNATURES), auditAnnotations })
    expect(applied?.()[0]?.auditAnnotations).toEqual({ signatures: 'count 2' })
  })

  test('is counted in a message', async () => {
    const validations = [
      ...forAll(`${SIGNATURES} > 0`).validations,
      { expression: 'false', messageExpression: COUNT },
    ]
    expect(said(await admitAfterSecond({ validations }))).toContain('count 2')
  })

  test.each<[string, Partial<EngineOptions>]>([
    ['is found by an engine that reports on attestors', { skipsAttestors: false }],
    ['is sealed under onMissing: deny', { outcomes: { onMissing: 'deny', lifetimeMs: LATER_MS } }],
  ])('%s', async (_, options) => {
    const { applied } = await admitAfterSecond(asPrinted(SIGNATURES), options)
    const good = applied?.()[0]?.checks.filter(({ status }) => status === 'verified')
    expect(good?.map(({ attestor }) => attestor)).toEqual(['other', 'release'])
  })

  test('gives the payload if its attestor is listed first', async () => {
    const one = await attested()
    const validations = [
      ...forAll(`${ATTESTATIONS} > 0`).validations,
      { expression: BUILT, message: 'built elsewhere' },
    ]
    const engine = await warmUp(withFour({ validations }), one)
    await attest(one.target, one, world.signers.other, {
      ...PROVENANCE,
      predicate: { builder: { id: 'laptop' } },
    })
    expect(said((await admit(engine, podWith([one.pinned]))).validated)).toContain(
      'built elsewhere',
    )
  })

  test.each([
    ['passes a policy that wants two', `${SIGNATURES} >= 2`, true],
    ['does not pass one that wants three', `${SIGNATURES} >= 3`, false],
  ])('%s', async (_, condition, isAllowed) => {
    expect((await admitAfterSecond(forAll(condition))).allowed).toBe(isAllowed)
  })
})
