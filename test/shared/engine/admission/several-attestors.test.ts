import { generateKeyPairSync } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { NONE_UNSIGNED, renderUnsigned } from '#cli/common/sample-policies/signer-policy.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { Engine } from '#shared/engine/types.ts'
import {
  admit,
  callFor,
  type KeyName,
  type PushedImage,
  patched,
  podWith,
  requestFor,
  said,
} from '#test/fakes/world.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  attested,
  BUILT,
  byKey,
  image,
  only,
  PROVENANCE,
  policy,
  useWorld,
  VULN,
  world,
} from '../attestations/setup.ts'
import { defaultDeny, GOOD, perPlatform, pushIndex } from '../platforms/setup.ts'

useWorld()

/** Rejections have left the cache by then, and good verdicts have not. */
const LATER_MS = 60_000

const ALL = '[attestors.other, attestors.release, attestors.audit, attestors.idle]'
const SIGNATURES = `verifyImageSignatures(image, ${ALL})`
const ATTESTATIONS = `verifyAttestationSignatures(image, attestations.slsa, ${ALL})`
const data = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' })

function withFour(spec: object, key: object = { data }): string {
  const idle = { name: 'idle', cosign: { key, ctlog: { insecureIgnoreTlog: true } } }
  return policy({ attestors: [byKey('other'), byKey('release'), byKey('audit'), idle], spec })
}

const asPrinted = (...counts: string[]) => ({
  variables: [
    { name: 'unsigned', expression: renderUnsigned(counts.map((each) => `${each} == 0`)) },
  ],
  ...only(NONE_UNSIGNED),
})
const forAll = (condition: string) => only(`images.containers.all(image, ${condition})`)
const sign = (one: PushedImage, ...by: KeyName[]) =>
  signImage(
    one.target,
    one,
    by.map((name) => world.signers[name]),
    'tag',
  )

async function signed(): Promise<PushedImage> {
  const one = await image()
  await sign(one, 'release')
  return one
}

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

  test.each([
    ['admits a signed one', signed, true],
    ['denies an unsigned one', image, false],
  ])('says nothing about a second image, and %s', async (_, push, isAllowed) => {
    const [one, second] = [await signed(), await push()]
    const engine = await warmUp(withFour(asPrinted(SIGNATURES)), one)
    const { validated } = await admit(engine, podWith([one.pinned, second.pinned]))
    expect(validated.allowed).toBe(isAllowed)
  })
})

async function warmUp(text: string, one: PushedImage, options?: Partial<EngineOptions>) {
  const engine = await world.engine([text], options)
  await admit(engine, podWith([one.pinned]))
  world.clock.now += LATER_MS
  return engine
}

describe('a second signature that comes while the first is cached', () => {
  async function admitAfterSecond(spec: object, options?: Partial<EngineOptions>) {
    const one = await signed()
    const engine = await warmUp(withFour(spec), one, options)
    await sign(one, 'release', 'other')
    return (await admit(engine, podWith([one.pinned]))).validated
  }

  test.each([
    ['passes a policy that wants two', `${SIGNATURES} >= 2`, true],
    ['does not pass one that wants three', `${SIGNATURES} >= 3`, false],
    ['fails one that wants exactly one', `${SIGNATURES} == 1`, false],
    [
      'fails a block list',
      `${SIGNATURES} > 0 && verifyImageSignatures(image, [attestors.other]) == 0`,
      false,
    ],
  ])('%s', async (_, condition, isAllowed) => {
    expect((await admitAfterSecond(forAll(condition))).allowed).toBe(isAllowed)
  })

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
})

test('a known signature does not hide an attestor whose expression gives no key', async () => {
  const one = await signed()
  const text = withFour(asPrinted(SIGNATURES), { expression: 'object.metadata.name' })
  const { validated } = await admit(await warmUp(text, one), podWith([one.pinned]))
  expect(said(validated)).toContain('attestor idle cannot be used')
})
