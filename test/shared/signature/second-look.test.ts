import { describe, expect, test } from 'vitest'
import { OCI_INDEX, pushReferrer } from '#cli/emulators/publish/push.ts'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import { parseReference } from '#shared/image/reference.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { attestationTag, signatureTag } from '#shared/signature/layouts/cosign.ts'
import { NOTARY_TYPE } from '#shared/signature/notary/image.ts'
import { lookEverywhere } from '#shared/signature/second-look.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { FrontEnd, type Habits, refuse } from '#test/fakes/front-end.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { mint } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { admit, podWith, said } from '#test/fakes/world.ts'
import {
  attested,
  byNotary,
  image,
  only,
  policy,
  root,
  SLSA,
  useWorld,
  VERIFIED,
  validity,
  world,
} from '#test/shared/engine/attestations/setup.ts'
import { NO_KMS, never } from './setup.ts'

useWorld()

function createLive(fetch: FetchPort) {
  const now = () => world.clock.now
  const registry = createRegistryClient({
    fetch,
    now,
    credentials: async () => undefined,
    plainHttpHosts: [world.registry.host],
    sharesQuestions: true,
  })
  return { registry, verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }) }
}

function behind(habits: Partial<Habits>): FetchPort {
  const { url } = world.registry
  const places = { origin: url, upstream: url, storage: url }
  return new FrontEnd(places, { ...habits, login: 'none' }).fetch
}

test("a referrer's signature is found under the referrer's own fallback tag", async () => {
  const [one, type] = [await image(), 'application/spdx+json']
  const sbom = { artifactType: type, layers: [{ mediaType: type, bytes: Buffer.from('{}') }] }
  const referrer = await pushReferrer(one.target, one.descriptor, sbom)
  await signNotary(one.target, referrer, [mint({ issuer: root, validity }), root])
  const cache = behind({ referrers: "a cache's own empty list" })
  const live = createLive((url, init) =>
    (url.includes(referrer.digest.slice(7)) ? cache : fetch)(url, init),
  )
  const text = policy({
    attestors: [{ ...byNotary(root), name: 'release' }],
    attestations: [{ name: 'slsa', referrer: { type } }],
    ...only(VERIFIED),
  })
  const engine = await world.engine([text], { live: async () => live })
  expect(said((await admit(engine, podWith([one.tagged]))).validated)).toBe('admitted')
})

test('a valid signature under the fallback tag wins over an unsupported one that the API lists', async () => {
  const one = await image()
  const chain = [mint({ issuer: root, validity }), root]
  const payload = { targetArtifact: one.descriptor }
  const { envelope, mediaType } = mintEnvelope({
    format: 'JWS',
    chain,
    payload,
    signed: { alg: 'EdDSA' },
  })
  const referrer = { artifactType: NOTARY_TYPE, layers: [{ mediaType, bytes: envelope }] }
  const unsupported = await pushReferrer(one.target, one.descriptor, referrer)
  await signNotary(one.target, one.descriptor, chain)
  const cache = behind({ referrers: "a cache's own empty list" })
  const listed = { schemaVersion: 2, mediaType: OCI_INDEX, manifests: [unsupported] }
  const live = createLive(async (url, init) =>
    url.includes('/referrers/')
      ? Response.json(listed, { headers: { 'content-type': OCI_INDEX } })
      : cache(url, init),
  )
  const expression = 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)'
  const text = policy({ attestors: [{ ...byNotary(root), name: 'release' }], ...only(expression) })
  const engine = await world.engine([text], { live: async () => live })
  expect(said((await admit(engine, podWith([one.tagged]))).validated)).toBe('admitted')
})

describe('an absence from before the manifest is not taken', () => {
  const requester = { cluster: 'prod', silent: [], timeMs: undefined }

  async function pushSigned() {
    const { pinned, target, descriptor } = await world.push('shop/late', ['release'])
    const repository = { host: world.registry.host, repository: target.repository }
    return { reference: parseReference(pinned), repository, tag: signatureTag(descriptor.digest) }
  }

  test('from what a scan remembers', async () => {
    const { reference, repository, tag } = await pushSigned()
    const { registry } = deduplicateCalls(
      createLive(behind({ filled: 'on the first pull of an image' })),
    )
    const [first, second] = [registry.session(never()), registry.session(never())]
    expect(await first.manifest(repository, tag)).toBeUndefined()
    await second.resolve(reference)
    expect(await lookEverywhere(second, repository).manifest(repository, tag)).toBeDefined()
  })

  test('of an attestation that counts as a signature', async () => {
    const { pinned, descriptor } = await attested()
    const { registry, verifier } = createLive(behind({ filled: 'on the first pull of an image' }))
    const [session, reference] = [registry.session(never()), parseReference(pinned)]
    const tag = attestationTag(descriptor.digest)
    expect(await session.manifest(toRepository(reference), tag)).toBeUndefined()
    const data = world.keys.release
    const attestor = await createCosignKeyAttestor({ name: 'a', data, predicateTypes: [SLSA] })
    const context = { cluster: 'prod', registry: session, signal: never() }
    const verdict = await verifier.verifyImage(await session.resolve(reference), attestor, context)
    expect(verdict.status).toBe('verified')
  })

  test("from another review's call that is still under way", async () => {
    const { reference, repository, tag } = await pushSigned()
    let answerEarlyCall: (() => void) | undefined
    const { registry } = createLive((url, init) =>
      url.endsWith(tag) && answerEarlyCall === undefined
        ? new Promise((resolve) => {
            answerEarlyCall = () => resolve(refuse(404, 'NAME_UNKNOWN'))
          })
        : fetch(url, init),
    )
    const early = registry.session(never(), requester).manifest(repository, tag)
    const session = registry.session(never(), requester)
    await session.resolve(reference)
    const late = session.manifest(repository, tag)
    answerEarlyCall?.()
    expect([await early, await late]).toEqual([undefined, expect.anything()])
  })
})
