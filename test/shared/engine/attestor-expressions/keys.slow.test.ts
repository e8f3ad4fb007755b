import { describe, expect, test } from 'vitest'
import type { EngineOptions } from '#shared/engine/instance.ts'
import { pemOf } from '#test/fakes/pki.ts'
import { callFor, patched, requestFor, said } from '#test/fakes/world.ts'
import { attested, byKey, text } from './keys-setup.ts'
import {
  BY_ANNOTATION,
  IGNORE,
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

const LIVE_IS_FORBIDDEN: Partial<EngineOptions> = {
  live: () => Promise.reject(new Error('nothing may be found out live')),
}

describe('a key that an expression gives', () => {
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

  test('is unchanged when mutate is called again', async () => {
    const engine = await world.engine([policy()])
    const object = pod(signed, { key: world.keys.release })
    const once = patched(object, await engine.mutate(requestFor(object), callFor()))
    const again = await engine.mutate(requestFor(once), callFor())
    expect(again.patch).toEqual([])
  })
})

describe('attestations by such an attestor', () => {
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
