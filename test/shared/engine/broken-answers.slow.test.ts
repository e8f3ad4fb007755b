import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { OCI_MANIFEST, pushManifest, pushReferrer } from '#cli/emulators/publish/push.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import type { FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { signatureTag } from '#shared/signature/layouts/cosign.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import {
  admit,
  createWorld,
  NO_KMS,
  type PushedImage,
  podWith,
  policyText,
  START,
  said,
  type World,
} from '#test/fakes/world.ts'

const SLSA = 'https://slsa.dev/provenance/v1'
const validity = [new Date(START - 86_400_000), new Date(START + 86_400_000)] as const
const root = mintRoot({ validity })

let world: World
let images: Record<'tag' | 'bundle' | 'attested' | 'notary', PushedImage>

beforeAll(async () => {
  world = await createWorld()
  images = {
    tag: await world.push('tag', ['release']),
    bundle: await world.push('bundle', ['release'], 'dsse'),
    attested: await world.push('attested', []),
    notary: await world.push('notary', []),
  }
  const { attested, notary } = images
  const statement = { layout: 'tag', predicateType: SLSA, predicate: {} } as const
  await attest(attested.target, attested, world.signers.release, statement)
  const chain = [mint({ issuer: root, validity }), root]
  const payload = { targetArtifact: notary.descriptor }
  const { envelope: bytes, mediaType } = mintEnvelope({ format: 'JWS', chain, payload })
  await pushReferrer(notary.target, notary.descriptor, {
    artifactType: 'application/vnd.cncf.notary.signature',
    layers: [{ mediaType, bytes }],
  })
})
afterAll(() => world.close())

function policyFor(kind: keyof typeof images): string {
  const asking = (call: string) => `    - expression: images.containers.all(i, ${call} > 0)`
  if (kind === 'attested') {
    return policyText(world.keys, {
      spec: `  attestations: [{name: slsa, intoto: {type: "${SLSA}"}}]`,
      validations: asking('verifyAttestationSignatures(i, attestations.slsa, [attestors.release])'),
    })
  }
  if (kind !== 'notary') return policyText(world.keys)
  const attestor = { name: 'notary', notary: { certs: { value: pemOf(root) } } }
  return policyText(world.keys, {
    validations: asking('verifyImageSignatures(i, [attestors.notary])'),
  }).replace('  attestors:\n', `  attestors:\n    - ${JSON.stringify(attestor)}\n`)
}

function engineOver(fetch: FetchPort, policy: string) {
  const now = () => world.clock.now
  const plainHttpHosts = [world.registry.host]
  const credentials = async () => undefined
  const live = {
    registry: createRegistryClient({ fetch, now, credentials, plainHttpHosts }),
    verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
  }
  return world.engine([policy], { live: async () => live })
}

type Damage = (body: Uint8Array<ArrayBuffer>, headers: Headers) => Response

const typeOnly = (headers: Headers) => ({ 'content-type': headers.get('content-type') ?? '' })
const page = (chars: number) => () =>
  new Response(`<html>${' '.repeat(chars)}</html>`, { headers: { 'content-type': 'text/html' } })

const DAMAGES: [string, Damage][] = [
  ['is cut off', (body, headers) => new Response(body.slice(0, body.length >> 1), { headers })],
  [
    'is cut off and has no digest',
    (body, headers) => new Response(body.slice(0, -1), { headers: typeOnly(headers) }),
  ],
  ['is empty', (_, headers) => new Response('', { headers: typeOnly(headers) })],
  ['is a short page of a proxy', page(0)],
  ['is a long page of a proxy', page(200_000)],
  ['is the JSON of a proxy', () => Response.json({ message: 'blocked' })],
]

describe.each([
  { what: 'the manifest of a tag', kind: 'tag', on: /manifests\/1\.0$/ },
  { what: 'a .sig manifest', kind: 'tag', on: /\.sig$/ },
  { what: 'a signed payload', kind: 'tag', on: /blobs/ },
  { what: 'an .att manifest', kind: 'attested', on: /\.att$/ },
  { what: 'an attestation', kind: 'attested', on: /blobs/ },
  { what: 'the list of referrers', kind: 'bundle', on: /referrers/ },
  { what: 'a Sigstore bundle', kind: 'bundle', on: /blobs/ },
  { what: "Notary's list of referrers", kind: 'notary', on: /referrers/ },
  { what: 'a Notary signature', kind: 'notary', on: /blobs/ },
  { what: 'the fallback tag', kind: 'bundle', on: /manifests\/sha256-\w+$/ },
] as const)('$what', ({ what, kind, on }) => {
  /** For the fallback tag, the registry's list is served there instead of by the API. */
  const ask: typeof fetch = async (url, init) => {
    if (what !== 'the fallback tag') return fetch(url, init)
    if (String(url).includes('/referrers/')) return new Response(null, { status: 404 })
    return fetch(String(url).replace(/manifests\/sha256-(\w+)$/, 'referrers/sha256:$1'), init)
  }

  test.each(DAMAGES)(
    'that %s is an error of the registry, and is not cached',
    async (_, damage) => {
      let isBroken = true
      const engine = await engineOver(async (url, init) => {
        if (!isBroken || !on.test(url)) return ask(url, init)
        const whole = await ask(url, { ...init, method: 'GET' })
        const headers = new Headers(whole.headers)
        headers.delete('content-length')
        return damage(new Uint8Array(await whole.arrayBuffer()), headers)
      }, policyFor(kind))
      const verdict = async () =>
        said((await admit(engine, podWith([images[kind].tagged]))).validated)
      expect(await verdict()).toMatch(
        /^Policy signed error: registry \S+ (is unavailable|sent a corrupt response), so /,
      )
      isBroken = false
      expect(await verdict()).toBe('admitted')
    },
  )
})

test.each([
  { name: 'is rejected, so the image is denied', by: [], expected: /^Policy signed failed: / },
  {
    name: 'does not hide a valid signature, so the image is admitted',
    by: ['release'],
    expected: /^admitted$/,
  },
] as const)('a malformed manifest that was pushed whole $name', async ({ by, expected }) => {
  const image = await world.push(`malformed-${by.length}`, by, 'dsse')
  const place = { tag: signatureTag(image.digest), mediaType: OCI_MANIFEST }
  await pushManifest(image.target, Buffer.from('{"layers":['), place)
  const engine = await world.engine([policyText(world.keys)])
  expect(said((await admit(engine, podWith([image.tagged]))).validated)).toMatch(expected)
})
