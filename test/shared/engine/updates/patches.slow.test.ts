import { describe, expect, test } from 'vitest'
import type { Engine } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { callFor, patched, policyText, requestFor, said } from '#test/fakes/world.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { by, mirror } from './patches-setup.ts'
import {
  about,
  aboutPods,
  objectOf,
  other,
  signed,
  unsigned,
  useSignedImages,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('several webhooks on one UPDATE', () => {
  async function throughAll(engine: Engine, sent: JsonObject, oldObject: JsonObject) {
    let object = sent
    const request = () => requestFor(object, { operation: 'UPDATE', oldObject })
    for (const name of ['first', 'second']) {
      object = patched(object, await engine.mutate(request(), callFor({ policies: [name] })))
    }
    return { object, said: said(await engine.validate(request(), callFor())) }
  }

  test('verify nothing for a reapplied manifest in which each has pinned one tag', async () => {
    const texts = [
      ['first', 'signed'],
      ['second', 'other'],
    ].map(([name, image]) =>
      aboutPods({ name, spec: `  matchImageReferences: [{glob: "*/${image}*"}]` }),
    )
    const manifest = objectOf('Deployment', { a: signed.tagged, b: other.tagged })
    const { stored } = await write(await world.engine(texts), manifest)
    world.reset()
    expect(await throughAll(await world.engine(texts), manifest, stored)).toEqual({
      object: stored,
      said: 'admitted',
    })
    expect(world.registry.requests.map(({ method, url }) => `${method} ${url}`).sort()).toEqual([
      'HEAD /v2/shop/other/manifests/1.0',
      'HEAD /v2/shop/signed/manifests/1.0',
    ])
  })

  test('keep the seal of the only policy whose extractor sees the new image', async () => {
    const spec = '  images:\n    - {name: containers, expression: "[string(object.spec.tool)]"}'
    const texts = ['first', 'second'].map((name) =>
      policyText(world.keys, { name, spec: name === 'first' ? spec : '' }),
    )
    const engine = await world.engine(texts, {
      outcomes: { onMissing: 'deny', lifetimeMs: 120_000 },
    })
    const using = (tool: string) => objectOf('Pod', { c: signed.pinned }, { spec: { tool } })
    expect((await throughAll(engine, using(other.pinned), using(signed.pinned))).said).toBe(
      'admitted',
    )
  })
})

describe('what must not be patched', () => {
  test.each([
    { name: "a node's mirror Pod is judged by its tag", image: () => signed },
    {
      name: 'an unsigned mirror Pod is admitted with a warning',
      image: () => unsigned,
      says: 'must be signed',
    },
    {
      name: 'an inconclusive mirror Pod is admitted with a warning',
      image: () => signed,
      isDown: true,
      says: 'is unavailable',
    },
  ])('$name', async ({ image, isDown, says }) => {
    if (isDown) world.registry.failures.add({ kind: 'down' })
    const engine = await world.engine([aboutPods()])
    const request = by('system:nodes', mirror(image().tagged))
    expect((await engine.mutate(request, callFor())).patch).toEqual([])
    const { allowed, warnings, auditAnnotations } = await engine.validate(request, callFor())
    const finding = says && expect.stringMatching(`${says}.*${ADMISSION_SAYS.staticPod}`)
    expect([allowed, warnings[0], auditAnnotations['image-policy-findings']]).toEqual([
      true,
      finding,
      finding,
    ])
  })

  test.each([
    ['authentication.k8s.io', 'TokenReview'],
    ['authorization.k8s.io', 'SubjectAccessReview'],
  ])(
    'a review in the group %s gets no annotations from a policy that matches everything',
    async (group, kind) => {
      const engine = await world.engine([about('*', '"*"')])
      const request = requestFor({ apiVersion: `${group}/v1`, kind, metadata: {}, spec: {} })
      expect((await engine.mutate(request, callFor())).patch).toEqual([])
    },
  )

  test('a field of a later Kubernetes stays as it is', async () => {
    const pod = (image: string) => objectOf('Pod', { c: image }, { spec: { later: [{ a: null }] } })
    const { stored, said } = await write(await world.engine([aboutPods()]), pod(signed.tagged))
    expect([said, stored.spec]).toEqual(['admitted', pod(signed.pinned).spec])
  })

  test('a container keeps its tag when another one is given the same', async () => {
    const engine = await world.engine([aboutPods()])
    const pod = (b: string) => objectOf('Pod', { a: signed.tagged, b })
    const { stored, said } = await write(engine, pod(signed.tagged), pod(other.tagged))
    expect([said, stored.spec]).toEqual(['admitted', pod(signed.pinned).spec])
  })
})
