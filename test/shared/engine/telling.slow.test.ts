import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { JsonObject } from '#shared/json.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { kmsKeyRing } from '#shared/seal/keyring.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  admit,
  callFor,
  createWorld,
  NO_KMS,
  type PushedImage,
  patched,
  podWith,
  policyText,
  requestFor,
  said,
  type World,
} from '#test/fakes/world.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'

useHeldTimers()

/** What people read of a denial, and what tools read of an object. */

let world: World
let signed: PushedImage
let unsigned: PushedImage

beforeAll(async () => {
  world = await createWorld()
  signed = await world.push('shop/signed', ['release'])
  unsigned = await world.push('shop/unsigned', [])
})
afterAll(() => world.close())
beforeEach(() => world.reset())

const STRICT = { outcomes: { onMissing: 'deny', lifetimeMs: 120_000 } } as const

test('twelve policies that differ only in name admit a signed image', async () => {
  const texts = Array.from({ length: 12 }, (_, i) => policyText(world.keys, { name: `same-${i}` }))
  const engine = await world.engine(texts)
  const { validated } = await admit(engine, podWith([signed.tagged]))
  expect(said(validated)).toBe('admitted')
  const denied = await engine.validate(requestFor(podWith([unsigned.pinned])), callFor())
  expect(denied.status?.details?.causes).toHaveLength(12)
})

describe('under onMissing: deny', () => {
  test("validate denies with the policy's message and the reason that mutate found", async () => {
    const engine = await world.engine([policyText(world.keys)], STRICT)
    const { mutated, validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(said(validated)).toContain(
      `must be signed (image ${unsigned.pinned}: no signature found;`,
    )
    expect(mutated.warnings).toEqual([])
  })

  test('an Audit policy admits an object without a seal', async () => {
    const engine = await world.engine(
      [policyText(world.keys, { spec: '  validationActions: [Audit]' })],
      STRICT,
    )
    expect(await engine.validate(requestFor(podWith([signed.pinned])), callFor())).toMatchObject({
      allowed: true,
      auditAnnotations: { 'image-policy-findings': 'Policy signed failed: policy not evaluated' },
    })
  })

  test('a registry that is down is named', async () => {
    world.registry.failures.add({ kind: 'down' })
    const engine = await world.engine([policyText(world.keys)], STRICT)
    for (const image of [signed.tagged, signed.pinned]) {
      const { validated } = await admit(engine, podWith([image]))
      expect(said(validated)).toMatch(/^Policy signed error: registry \S+ is unavailable, so /)
    }
  })
})

describe('the prefix that names a failing registry', () => {
  const COUNT = 'verifyImageSignatures(images.containers[0], [attestors.release])'
  const validate = async (spec: string, expression: string, signal?: AbortSignal) => {
    const validations = `    - expression: '${expression}'`
    const engine = await world.engine([policyText(world.keys, { spec, validations })])
    const call = callFor(signal && { signal })
    return said(await engine.validate(requestFor(podWith([signed.pinned])), call))
  }

  test.each([
    { name: 'a validation', spec: '', expression: `${COUNT} > 0` },
    {
      name: 'two variables',
      spec: `  variables: [{name: a, expression: '${COUNT}'}, {name: b, expression: variables.a}]`,
      expression: 'variables.b > 0',
    },
    {
      name: 'an audit annotation',
      spec: `  auditAnnotations: [{key: count, valueExpression: 'string(${COUNT})'}]`,
      expression: 'true',
    },
  ])('is given if the error comes through $name', async ({ spec, expression }) => {
    world.registry.failures.add({ kind: 'down' })
    expect(await validate(spec, expression)).toContain(
      `Policy signed error: registry ${world.registry.host} is unavailable, so `,
    )
  })

  test('names the registry of the signatures, if only that one is down', async () => {
    const now = () => world.clock.now
    const registry = createRegistryClient({
      fetch: (url, init) =>
        url.includes(world.registry.host) ? fetch(url, init) : Promise.reject(new Error('down')),
      now,
      credentials: async () => undefined,
      plainHttpHosts: [world.registry.host],
    })
    const verifier = createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) })
    const policy = policyText(world.keys).replace(
      'ctlog:',
      'source: {repository: signatures.example.com/shop}\n        ctlog:',
    )
    const engine = await world.engine([policy], { live: async () => ({ registry, verifier }) })
    expect(said(await engine.validate(requestFor(podWith([signed.pinned])), callFor()))).toContain(
      'Policy signed error: registry signatures.example.com is unavailable, so ',
    )
  })

  test('is left out if another error ends the policy', async () => {
    world.registry.failures.add({ kind: 'down' })
    expect(await validate('', `(${COUNT} > 0 || true) && object.spec.absent == 1`)).toBe(
      'Policy signed error: failed to evaluate policy: no such key: absent',
    )
  })

  test('says that the registry was late if the deadline ends its call', async () => {
    expect(await validate('', `${COUNT} > 0`, AbortSignal.abort())).toContain(
      `Policy signed error: registry ${world.registry.host} did not answer in time, so `,
    )
  })
})

describe('where no seal carries the reason', () => {
  const sealingWith = (kms: typeof NO_KMS) => ({
    keyRing: kmsKeyRing({
      kms,
      key: { keyId: 'alias/seal', region: 'eu-central-1' },
      hash: nodeHash,
    }),
  })

  test('the denial of kubectl debug names the registry that is down', async () => {
    world.registry.failures.add({ kind: 'down' })
    const engine = await world.engine([policyText(world.keys)])
    const oldObject = podWith([signed.pinned])
    const ephemeralContainers = [{ name: 'debugger', image: signed.tagged }]
    const object = {
      ...oldObject,
      spec: { ...(oldObject.spec as JsonObject), ephemeralContainers },
    }
    const request = requestFor(object, {
      operation: 'UPDATE',
      subResource: 'ephemeralcontainers',
      oldObject,
    })
    expect(said(await engine.validate(request, callFor()))).toMatch(
      /^Policy signed error: registry \S+ is unavailable, so /,
    )
  })

  test('the registry is named although the sealing key is down as well', async () => {
    world.registry.failures.add({ kind: 'down' })
    const engine = await world.engine([policyText(world.keys)], sealingWith(NO_KMS))
    const { validated } = await admit(engine, podWith([signed.tagged]))
    expect(said(validated)).toMatch(/^Policy signed error: registry \S+ is unavailable, so /)
  })

  test.each([[['mutate']], [['validate']], [['mutate', 'validate']]])(
    'under onMissing: deny, the denial names the key service that %j could not reach',
    async (cutOff) => {
      const kms = { ...NO_KMS, generateMac: async () => new Uint8Array(32) }
      const engine = (phase: string) =>
        world.engine([policyText(world.keys)], {
          ...STRICT,
          ...sealingWith(cutOff.includes(phase) ? NO_KMS : kms),
        })
      const { final } = await admit(await engine('mutate'), podWith([signed.tagged]))
      const validated = await (await engine('validate')).validate(requestFor(final), callFor())
      expect(said(validated)).toMatch(
        new RegExp(`^Policy signed error: ${ADMISSION_SAYS.keyServiceDown}, so `),
      )
    },
  )
})

test.each([
  { name: 'no signature', by: [], layout: 'tag' },
  { name: "somebody else's signature", by: ['other'], layout: 'tag' },
  { name: "somebody else's bundle", by: ['other'], layout: 'dsse' },
] as const)('the denial for $name has the digest once', async ({ by, layout }) => {
  const { pinned, digest } = await world.push(`shop/${layout}-${by.length}`, by, layout)
  const { validated } = await admit(await world.engine([policyText(world.keys)]), podWith([pinned]))
  expect(said(validated).match(/sha256.[0-9a-f]+/g)).toEqual([digest])
})

test('a policy with Deny and Warn gives its message in both the denial and a warning', async () => {
  const engine = await world.engine([
    policyText(world.keys, { spec: '  validationActions: [Deny, Warn]' }),
  ])
  const { mutated, validated } = await admit(engine, podWith([unsigned.tagged]))
  expect([...mutated.warnings, said(validated)].join().match(/must be signed/g)).toHaveLength(2)
})

describe('the outcomes annotation', () => {
  const texts = () => ['first', 'second'].map((name) => policyText(world.keys, { name }))
  const recordOf = (object: JsonObject) => {
    const { annotations } = object.metadata as { annotations: Record<string, string> }
    return JSON.parse(annotations[OUTCOMES_ANNOTATION] ?? '{}')
  }

  test('names every policy that any webhook evaluated, inconclusive ones too', async () => {
    world.registry.failures.add({ kind: 'status', status: 500 }, { on: /\.sig|referrers/ })
    const engine = await world.engine(texts())
    let object = podWith([signed.pinned])
    for (const name of ['first', 'second', 'first']) {
      object = patched(
        object,
        await engine.mutate(requestFor(object), callFor({ policies: [name] })),
      )
    }
    expect(recordOf(object)).toMatchObject({
      first: { status: 'error' },
      second: { status: 'error' },
    })
  })

  test('names a policy that an exception kept the first webhook from evaluating', async () => {
    const exception = JSON.stringify({
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'for-now', namespace: 'shop' },
      spec: { policyRefs: [{ name: 'first', kind: 'ImageValidatingPolicy' }] },
    })
    const engine = await world.engine([...texts(), exception])
    let object = podWith([signed.pinned])
    for (const name of ['first', 'second']) {
      object = patched(
        object,
        await engine.mutate(requestFor(object), callFor({ policies: [name] })),
      )
    }
    expect(recordOf(object)).toMatchObject({
      first: { status: 'skip' },
      second: { status: 'pass' },
    })
  })

  test('tells a namespaced policy from one of the cluster with its name', async () => {
    const text = policyText(world.keys)
    const namespaced = text
      .replace('kind: ', 'kind: Namespaced')
      .replace('metadata:', 'metadata:\n  namespace: shop')
    const engine = await world.engine([text, namespaced])
    let object = podWith([signed.pinned])
    for (const scope of ['ivpol', 'nivpol'] as const) {
      object = patched(object, await engine.mutate(requestFor(object), callFor({ scope })))
    }
    expect(Object.keys(recordOf(object)).sort()).toEqual(['shop/signed', 'signed'])
  })

  test('drops entries that somebody else wrote', async () => {
    const engine = await world.engine(texts())
    const call = callFor({ policies: ['first'] })
    const once = podWith([signed.pinned])
    const object = patched(once, await engine.mutate(requestFor(once), call))
    const { annotations } = object.metadata as { annotations: Record<string, string> }
    annotations[OUTCOMES_ANNOTATION] = '{"second":{"name":"second","status":"pass"}}'
    const again = patched(object, await engine.mutate(requestFor(object), call))
    expect(Object.keys(recordOf(again))).toEqual(['first'])
  })
})
