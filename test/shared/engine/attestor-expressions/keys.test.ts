import { describe, expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { hashTexts } from '#shared/engine/host-calls/resolve-attestor.ts'
import type { EngineOptions } from '#shared/engine/instance.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_ATTESTOR_TEXT_CHARS } from '#shared/limits/signature.ts'
import { pemOf } from '#test/fakes/pki.ts'
import { admit, callFor, patched, requestFor, said } from '#test/fakes/world.ts'
import {
  BY_ANNOTATION,
  foreign,
  IGNORE,
  image,
  pod,
  policy,
  root,
  signed,
  signedBy,
  useSignedImages,
  verdict,
  world,
} from './setup.ts'

useSignedImages()

const SLSA = 'https://slsa.dev/provenance/v1'

const byKey = (name: 'release' | 'other') => ({
  name,
  cosign: { key: { data: world.keys[name] }, ctlog: IGNORE },
})

const LIVE_IS_FORBIDDEN: Partial<EngineOptions> = {
  live: () => Promise.reject(new Error('nothing may be found out live')),
}

describe('a key that an expression gives', () => {
  test.each([
    { name: 'admits an image that it signed', image: () => signed, is: 'admitted' },
    {
      name: 'denies an image that another key signed',
      image: () => foreign,
      is: expect.stringMatching(/^Policy asked failed: not signed \(image \S+: no valid signature/),
    },
  ])('$name', async ({ image: of, is }) => {
    expect(await verdict(policy(), pod(of(), { key: world.keys.release }))).toEqual(is)
  })

  test("is read for each request, so no request gets the verdict for another's key", async () => {
    const engine = await world.engine([policy()])
    const with_ = async (key: string) =>
      (await admit(engine, pod(signed, { key }))).validated.allowed
    const { release, other } = world.keys
    expect([
      await with_(release),
      await with_(other),
      await with_(release),
      await with_(other),
    ]).toEqual([true, false, true, false])
  })

  test.each<{ name: string; annotations: JsonObject; spec?: object; is: string | RegExp }>([
    {
      name: 'is not there',
      annotations: {},
      is: 'failed to convert key in compiled attestor: by, error: no such key: key',
    },
    {
      name: 'is a number',
      annotations: { key: 5 },
      is: 'failed to convert key in compiled attestor: by, error: the value is not a string',
    },
    {
      name: 'is empty',
      annotations: { key: '' },
      is: 'failed to convert key in compiled attestor: by, error: the value is empty',
    },
    {
      name: 'is too long',
      annotations: { key: 'x'.repeat(MAX_ATTESTOR_TEXT_CHARS + 1) },
      is: `failed to convert key in compiled attestor: by, error: ${MAX_ATTESTOR_TEXT_CHARS + 1} characters; the limit is ${MAX_ATTESTOR_TEXT_CHARS}`,
    },
    {
      name: 'is not PEM',
      annotations: { key: 'ssh-ed25519 AAAA' },
      is: /^attestor by cannot be used: .*PEM/,
    },
    {
      name: 'is a reference to a key service, which only the policy itself may name,',
      annotations: { key: 'awskms:///alias/mine' },
      is: 'attestor by cannot be used: public key: found a reference; references belong in key.kms',
    },
  ])('that $name is an error of the policy', async ({ annotations, is }) => {
    // Without an API server, which would not decode a number as an annotation.
    const engine = await world.engine([policy()])
    const object = pod(signed, annotations)
    const final = patched(object, await engine.mutate(requestFor(object), callFor()))
    const found = said(await engine.validate(requestFor(final), callFor()))
    const [, message] =
      /^Policy asked error: failed to evaluate policy: ([^|]*?)(?: \| .*)?$/.exec(found) ?? []
    if (typeof is === 'string') expect(message).toBe(is)
    else expect(message ?? found).toMatch(is)
  })

  test('that is invalid is an error, even if another attestor has signed', async () => {
    const text = policy([byKey('release'), BY_ANNOTATION], {
      validations: [{ expression: signedBy('release', 'by'), message: 'not signed' }],
    })
    expect(await verdict(text, pod(signed, { key: 'no key' }))).toMatch(
      /failed to evaluate policy: attestor by cannot be used/,
    )
    expect(await verdict(text, pod(signed, { key: world.keys.other }))).toBe('admitted')
  })

  test('is not evaluated unless a validation uses its attestor', async () => {
    const text = policy([byKey('release'), BY_ANNOTATION], {
      validations: [{ expression: signedBy('release') }],
    })
    expect(await verdict(text, pod(signed))).toBe('admitted')
  })

  test('may come from variables, also when the policy iterates over attestors', async () => {
    const text = policy(
      [
        {
          name: 'by',
          cosign: { key: { expression: 'variables.keys[1]' }, ctlog: IGNORE },
        },
      ],
      {
        variables: [
          { name: 'key', expression: 'object.metadata.annotations.key' },
          { name: 'keys', expression: '[dyn("none"), variables.key]' },
        ],
        validations: [
          {
            expression:
              'size(attestors) == 1 && attestors.all(name, images.containers.all(i, verifyImageSignatures(i, [attestors[name]]) == 1))',
          },
        ],
      },
    )
    expect(await verdict(text, pod(signed, { key: world.keys.release }))).toBe('admitted')
  })
})

describe('what the mutate phase sealed', () => {
  test('needs no outside call while the key stays the same', async () => {
    const engine = await world.engine([policy()])
    const object = pod(signed, { key: world.keys.release })
    const final = patched(object, await engine.mutate(requestFor(object), callFor()))
    const fresh = await world.engine([policy()], LIVE_IS_FORBIDDEN)
    const validated = await fresh.validate(requestFor(final), callFor())
    expect(validated).toMatchObject({ allowed: true, record: { seal: 'open' } })
  })

  test.each(['verify', 'deny'] as const)(
    'is about one key, and covers no other under the same name (onMissing: %s)',
    async (onMissing) => {
      const outcomes = { onMissing, lifetimeMs: 60_000 }
      const engine = await world.engine([policy()], { outcomes })
      const annotated = (object: JsonObject) => {
        const metadata = object.metadata as JsonObject
        const annotations = { ...(metadata.annotations as JsonObject), key: world.keys.other }
        return { ...object, metadata: { ...metadata, annotations } }
      }
      const { validated } = await admit(engine, pod(signed, { key: world.keys.release }), {
        between: annotated,
      })
      expect(validated.allowed).toBe(false)
      expect(validated.record).toMatchObject({ seal: 'open' })
      if (onMissing === 'deny') expect(said(validated)).toMatch(/the mutate phase sealed no result/)
    },
  )

  test('is unchanged when mutate is called again', async () => {
    const engine = await world.engine([policy()])
    const object = pod(signed, { key: world.keys.release })
    const once = patched(object, await engine.mutate(requestFor(object), callFor()))
    const again = await engine.mutate(requestFor(once), callFor())
    expect(again.patch).toEqual([])
  })

  test('has a different hash for each different list of texts', async () => {
    const hashes = await Promise.all(
      [
        ['ab', 'c'],
        ['a', 'bc'],
        ['abc'],
        ['', 'abc'],
        ['a","b'],
        ['a', 'b'],
        ['\ud800'],
        ['\ufffd'],
      ].map(hashTexts),
    )
    expect(new Set(hashes).size).toBe(hashes.length)
  })
})

describe('attestations by such an attestor', () => {
  const text = (attestors: readonly object[] = [BY_ANNOTATION]) =>
    policy(attestors, {
      attestations: [{ name: 'slsa', intoto: { type: SLSA } }],
      validations: [
        {
          expression:
            'images.containers.all(i, verifyAttestationSignatures(i, attestations.slsa, [attestors.by]) > 0)',
          message: 'no provenance',
        },
        {
          expression:
            'images.containers.all(i, extractPayload(i, attestations.slsa).predicate.builder == "ci")',
          message: 'built elsewhere',
        },
      ],
    })

  async function attested(predicate: object) {
    const one = await image()
    const { release } = world.signers
    await attest(one.target, one, release, { predicateType: SLSA, predicate, layout: 'tag' })
    return one
  }

  test('count, with their payload, and through the seal', async () => {
    const one = await attested({ builder: 'ci' })
    const object = pod(one, { key: world.keys.release })
    const engine = await world.engine([text()])
    const final = patched(object, await engine.mutate(requestFor(object), callFor()))
    const fresh = await world.engine([text()])
    const validated = await fresh.validate(requestFor(final), callFor())
    expect(said(validated)).toBe('admitted')
    expect(validated.record).toMatchObject({ seal: 'open', calls: { registry: 1 } })
  })

  test('deny if their payload fails the validation', async () => {
    const one = await attested({ builder: 'laptop' })
    expect(await verdict(text(), pod(one, { key: world.keys.release }))).toMatch(/built elsewhere/)
  })

  test('of another key do not count', async () => {
    const one = await attested({ builder: 'ci' })
    expect(await verdict(text(), pod(one, { key: world.keys.other }))).toMatch(/no provenance/)
  })

  test('are an error for a notary attestor, as they are without an expression', async () => {
    const notary = {
      name: 'by',
      notary: { certs: { expression: 'object.metadata.annotations.key' } },
    }
    const one = await attested({ builder: 'ci' })
    expect(await verdict(text([notary]), pod(one, { key: pemOf(root) }))).toMatch(
      /notary verifier only supports oci 1\.1 referrers as attestations/,
    )
  })
})
