import { describe, expect, test } from 'vitest'
import { hashTexts } from '#shared/engine/host-calls/resolve-attestor.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_ATTESTOR_TEXT_CHARS } from '#shared/limits/signature.ts'
import { admit, callFor, patched, requestFor, said } from '#test/fakes/world.ts'
import { attested, byKey, text } from './keys-setup.ts'
import {
  BY_ANNOTATION,
  foreign,
  pod,
  policy,
  signed,
  signedBy,
  useSignedImages,
  verdict,
  world,
} from './setup.ts'

useSignedImages()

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
})

describe('what the mutate phase sealed', () => {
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
  test('deny if their payload fails the validation', async () => {
    const one = await attested({ builder: 'laptop' })
    expect(await verdict(text(), pod(one, { key: world.keys.release }))).toMatch(/built elsewhere/)
  })

  test('of another key do not count', async () => {
    const one = await attested({ builder: 'ci' })
    expect(await verdict(text(), pod(one, { key: world.keys.other }))).toMatch(/no provenance/)
  })
})
