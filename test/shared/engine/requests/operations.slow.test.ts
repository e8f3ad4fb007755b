import { describe, expect, test } from 'vitest'
import { applyPatch } from '#shared/admission/patch.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import { podWith, requestFor } from '#test/fakes/world.ts'
import {
  about,
  decodePatch,
  deployment,
  LENIENT,
  setUp,
  signed,
  unsigned,
  useSignedImages,
  world,
} from './setup.ts'

useSignedImages()

const COUNTS_ONE = '    - {expression: size(images.containers) == 1, message: not one}'

const MESSAGE = 'Policy signed failed: every image must be signed'

describe('operations', () => {
  test.each([
    { operation: 'CREATE' as const, image: () => signed, allowed: true },
    { operation: 'CREATE' as const, image: () => unsigned, allowed: false },
    { operation: 'UPDATE' as const, image: () => signed, allowed: true },
    { operation: 'UPDATE' as const, image: () => unsigned, allowed: false },
  ])('$operation: allowed $allowed, dry run or not', async ({ operation, image, allowed }) => {
    const call = await setUp([about('pods')])
    const object = podWith([image().tagged])
    const oldObject = operation === 'UPDATE' ? podWith(['registry.example/before:1']) : null
    const patches: unknown[] = []
    for (const dryRun of [false, true]) {
      const mutated = await call(
        'ivpol/mutate',
        requestFor(object, { operation, oldObject, dryRun }),
      )
      const patch = decodePatch(mutated.patch)
      const final = applyPatch(object, patch)
      const validated = await call(
        'ivpol/validate',
        requestFor(final, { operation, oldObject, dryRun }),
      )
      expect([mutated.allowed, validated.allowed]).toEqual([true, allowed])
      patches.push(patch)
    }
    expect(patches[1]).toEqual(patches[0])
  })

  test('an UPDATE that changes no image is admitted without a call, even if the image is unsigned', async () => {
    const call = await setUp([about('pods')])
    const oldObject = podWith([signed.pinned])
    const object = {
      ...oldObject,
      metadata: { name: 'web', namespace: 'shop', labels: { a: 'b' } },
    }
    const update = requestFor(object, { operation: 'UPDATE', oldObject })
    const labelled = await call('ivpol/validate', update)
    expect([labelled.allowed, world.registry.requests]).toEqual([true, []])
    const bad = podWith([unsigned.pinned])
    const same = await call(
      'ivpol/validate',
      requestFor(bad, { operation: 'UPDATE', oldObject: bad }),
    )
    expect([same.allowed, world.registry.requests]).toEqual([true, []])
  })

  test('DELETE is about the old object, and never has a patch', async () => {
    const oldObject = podWith([unsigned.tagged])
    const spec = { operations: 'DELETE' }
    for (const [validations, allowed] of [
      [COUNTS_ONE, true],
      ['    - expression: size(images.containers) == 2', false],
    ] as const) {
      const call = await setUp([about('pods', { ...spec, spec: LENIENT, validations })])
      const request = requestFor(null, { operation: 'DELETE', oldObject })
      const mutated = await call('ivpol/mutate', request)
      expect([mutated.allowed, mutated.patch]).toEqual([true, undefined])
      expect((await call('ivpol/validate', request)).allowed).toBe(allowed)
    }
  })

  test.each(['verify', 'deny'] as const)(
    'DELETE is admitted without a digest, evidence or a seal (onMissing: %s)',
    async (onMissing) => {
      const texts = [about('pods', { operations: '"*"', validations: COUNTS_ONE })]
      const call = await setUp(texts, { outcomes: { onMissing, lifetimeMs: 120_000 } })
      const oldObject = podWith([unsigned.tagged])
      const request = requestFor(null, { operation: 'DELETE', oldObject })
      expect((await call('ivpol/validate', request)).allowed).toBe(true)
      const create = await call('ivpol/validate', requestFor(oldObject))
      expect(create.allowed).toBe(false)
    },
  )

  test('DELETE is denied by a policy whose validations say so', async () => {
    const call = await setUp([about('pods', { operations: 'DELETE' })])
    const oldObject = podWith([unsigned.pinned])
    const request = requestFor(null, { operation: 'DELETE', oldObject })
    expect(withoutSummaries((await call('ivpol/validate', request)).status.message)).toBe(MESSAGE)
  })

  test.each(['verify', 'deny'] as const)(
    'CONNECT has no images, so a policy that reads them denies and one that does not admits (onMissing: %s)',
    async (onMissing) => {
      const rule = { operations: 'CONNECT' }
      const silent = { ...rule, validations: "    - expression: request.name == 'web'" }
      const options = { apiVersion: 'v1', kind: 'PodExecOptions', command: ['sh'] }
      const request: AdmissionRequest = {
        ...requestFor(options, { operation: 'CONNECT' }),
        resource: { group: '', version: 'v1', resource: 'pods' },
        requestResource: { group: '', version: 'v1', resource: 'pods' },
        subResource: 'exec',
        name: 'web',
        namespace: 'shop',
      }
      for (const [texts, allowed] of [
        [about('"pods/*"', rule), false],
        [about('"pods/*"', silent), true],
      ] as const) {
        const call = await setUp([texts], { outcomes: { onMissing, lifetimeMs: 120_000 } })
        const mutated = await call('ivpol/mutate', request)
        expect([mutated.allowed, mutated.patch]).toEqual([true, undefined])
        expect((await call('ivpol/validate', request)).allowed).toBe(allowed)
      }
    },
  )

  test('a Pod with a generated name is sealed by its generateName', async () => {
    const call = await setUp([about('pods')])
    const object = podWith([signed.tagged], { generateName: 'web-', namespace: 'shop' })
    const mutated = await call('ivpol/mutate', requestFor(object))
    const final = applyPatch(object, decodePatch(mutated.patch))
    const named = { ...final, metadata: { ...(final.metadata as JsonObject), name: 'web-x1' } }
    world.registry.requests.length = 0
    expect((await call('ivpol/validate', requestFor(named))).allowed).toBe(true)
    expect(world.registry.requests).toEqual([])
  })
})

test.each([
  { name: 'no annotations', annotations: undefined, kept: {} },
  { name: 'an empty map', annotations: {}, kept: {} },
  {
    name: 'annotations of others',
    annotations: { keep: 'me', 'with/slash~tilde': 'x' },
    kept: { keep: 'me', 'with/slash~tilde': 'x' },
  },
])('the patch applies to an object with $name', async ({ annotations, kept }) => {
  const call = await setUp([about('pods')])
  const metadata = { name: 'web', namespace: 'shop', ...(annotations && { annotations }) }
  const object = podWith([signed.tagged], metadata)
  const { patch } = await call('ivpol/mutate', requestFor(object))
  const final = applyPatch(object, decodePatch(patch))
  expect((final.metadata as JsonObject).annotations).toEqual({
    ...kept,
    'kyverno.io/image-verification-outcomes': expect.stringContaining('"status":"pass"'),
    'countersign.dev/seal': expect.stringMatching(/^v1\./),
  })
})

describe('subresources', () => {
  const sub = (
    object: JsonObject,
    subResource: string,
    resource: object,
    oldObject: JsonObject = object,
  ): AdmissionRequest => ({
    ...requestFor(object, { operation: 'UPDATE', oldObject }),
    // The group, version and resource of the object it belongs to.
    resource: resource as AdmissionRequest['resource'],
    requestResource: resource as AdmissionRequest['resource'],
    subResource,
    requestSubResource: subResource,
  })
  const PODS = { group: '', version: 'v1', resource: 'pods' }
  const DEPLOYMENTS = { group: 'apps', version: 'v1', resource: 'deployments' }

  test.each(['verify', 'deny'] as const)(
    'an unsigned debug container is denied whatever stale annotation the Pod has (onMissing: %s)',
    async (onMissing) => {
      const call = await setUp([about('pods, pods/ephemeralcontainers')], {
        outcomes: { onMissing, lifetimeMs: 120_000 },
      })
      const pod = podWith([signed.tagged])
      const created = await call('ivpol/mutate', requestFor(pod))
      const stored = applyPatch(pod, decodePatch(created.patch))
      const withDebug = (image: string) => ({
        ...stored,
        spec: { ...(stored.spec as JsonObject), ephemeralContainers: [{ name: 'd', image }] },
      })
      const bad = sub(withDebug(unsigned.pinned), 'ephemeralcontainers', PODS, stored)
      expect(withoutSummaries((await call('ivpol/validate', bad)).status.message)).toBe(MESSAGE)
      const good = sub(withDebug(signed.pinned), 'ephemeralcontainers', PODS, stored)
      expect((await call('ivpol/validate', good)).allowed).toBe(true)
      const tagged = sub(withDebug(signed.tagged), 'ephemeralcontainers', PODS, stored)
      const patch = decodePatch((await call('ivpol/mutate', tagged)).patch)
      expect(patch.map(({ path }) => path)).toEqual(['/spec/ephemeralContainers/0/image'])
    },
  )

  test('a rule about pods is not about their subresources', async () => {
    const call = await setUp([about('pods')])
    const request = sub(podWith([unsigned.pinned]), 'ephemeralcontainers', PODS)
    expect((await call('ivpol/validate', request)).allowed).toBe(true)
  })

  test('scale has no images and is admitted, while status is judged by the images of the object', async () => {
    const call = await setUp([about('"deployments/*"', { groups: 'apps' })])
    const scale = { apiVersion: 'autoscaling/v1', kind: 'Scale', spec: { replicas: 2 } }
    const request = { ...sub(scale, 'scale', DEPLOYMENTS), name: 'web', namespace: 'shop' }
    const mutated = await call('ivpol/mutate', request)
    expect([mutated.allowed, mutated.patch]).toEqual([true, undefined])
    expect((await call('ivpol/validate', request)).allowed).toBe(true)
    const before = deployment(signed.pinned)
    const status = sub(deployment(unsigned.pinned), 'status', DEPLOYMENTS, before)
    expect(withoutSummaries((await call('ivpol/validate', status)).status.message)).toBe(MESSAGE)
  })
})
