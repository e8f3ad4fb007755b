import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { createApp } from '#functions/app.ts'
import { createImageReviewApp } from '#functions/image-review.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { MAX_REVIEWED_IMAGES } from '#shared/limits/review.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { allowTimeout, SHORTEST_DEADLINE_MS } from '#test/fakes/timers.ts'
import { NO_KMS } from '#test/fakes/world.ts'
import { scale } from '#test/runner/random.ts'
/** The ImagePolicyWebhook backend, from HTTP to the registry: what it must admit and deny. */
import {
  audited,
  backend,
  configOf,
  inNamespace,
  LENIENT,
  lastRequestIn,
  policiesIn,
  policy,
  read,
  reviewOf,
  served,
  signed,
  TOKEN,
  UNSIGNED,
  unsigned,
  useWorld,
  world,
} from './image-review-setup.ts'

useWorld()

describe('images', () => {
  test.each<[string, () => string[] | undefined, string | undefined]>([
    ['a signed image', () => [signed.pinned], undefined],
    [
      'signed images, one of them twice',
      () => [signed.pinned, audited.pinned, signed.pinned],
      undefined,
    ],
    ['an unsigned image', () => [unsigned.pinned], UNSIGNED],
    [
      'an unsigned image among signed ones',
      () => [signed.pinned, unsigned.pinned, signed.pinned],
      UNSIGNED,
    ],
    ['no images', () => [], undefined],
    ['no containers', () => undefined, undefined],
  ])('%s', async (_, images, reason) => {
    const { ask } = await backend()
    const answer = await ask(images())
    expect(answer).toMatchObject({ status: 200, allowed: reason === undefined, reason })
  })

  test.each(['containers', 'initContainers', 'ephemeralContainers'])(
    'a rule about %s holds for every image, because a review does not say where it is',
    async (list) => {
      const expression = `images.${list}.all(image, verifyImageSignatures(image, [attestors.release]) > 0)`
      const validations = `    - {expression: "${expression}", message: not signed}`
      const { ask } = await backend({ policies: [policy({ validations, spec: LENIENT })] })
      expect(await ask([signed.pinned])).toMatchObject({ allowed: true })
      expect(await ask([signed.pinned, unsigned.pinned])).toMatchObject({
        allowed: false,
        reason: 'Policy signed failed: not signed',
      })
    },
  )

  test('null containers, annotations and namespace are answered', async () => {
    const { ask } = await backend()
    const nothing = { containers: null, annotations: null, namespace: null }
    expect(await ask([], nothing)).toMatchObject({ status: 200, allowed: true })
    expect(await ask([unsigned.pinned], { annotations: null, namespace: null })).toMatchObject({
      allowed: false,
      reason: UNSIGNED,
    })
  })

  test.each<[string, string, boolean]>([
    ['with verifyDigest a tag is no image to run', '', false],
    ['without verifyDigest a tag is resolved and verified', LENIENT, true],
  ])('%s', async (_, spec, allowed) => {
    const { ask } = await backend({ policies: [policy({ spec })] })
    expect(await ask([signed.tagged])).toMatchObject({
      allowed,
      ...(!allowed && {
        reason: `Policy signed failed: image ${signed.tagged} does not have a digest`,
      }),
    })
    expect(await ask([unsigned.tagged])).toMatchObject({ allowed: false })
  })

  test('a tag is resolved once, however often and in whatever scope it is looked at', async () => {
    const { ask } = await backend({
      policies: [policy({ spec: LENIENT }), inNamespace('shop', { spec: LENIENT, name: 'own' })],
    })
    expect(await ask([signed.tagged, signed.tagged])).toMatchObject({ allowed: true })
    const resolved = world.registry.requests.filter(({ url }) => url.endsWith('/manifests/1.0'))
    expect(resolved).toHaveLength(1)
  })

  test.each([
    ['no reference', 'shop/signed:not a tag'],
    ['a text longer than any reference', `registry.example/${'a'.repeat(2000)}`],
  ])('%s is denied', async (_, image) => {
    const { ask } = await backend()
    expect(await ask([image])).toMatchObject({ status: 200, allowed: false })
  })

  test('are verified live whatever the seal contract says', async () => {
    const outcomes = { key: { secrets: [{ id: 'a', env: 'SEAL' }] }, onMissing: 'deny' }
    const { ask } = await backend({ members: { outcomes } })
    expect(await ask([signed.pinned])).toMatchObject({ allowed: true })
    expect(await ask([unsigned.pinned])).toMatchObject({ allowed: false, reason: UNSIGNED })
  })

  test('more checks than one request may ask for are an error, and an error denies', async () => {
    const attestors = Array.from({ length: 13 }, (_, index) => `a${index}`)
    const names = attestors.map((name) => `attestors.${name}`).join(', ')
    const [before = '', rest = ''] = policy({ spec: LENIENT }).split('  attestors:\n')
    const [one = ''] = rest.split('  validations:')
    const all = attestors.map((name) => one.replace('name: release', `name: ${name}`)).join('')
    const expression = `images.containers.all(image, verifyImageSignatures(image, [${names}]) > 0)`
    const text = `${before}  attestors:\n${all}  validations:\n    - {expression: "${expression}"}\n`
    const { ask } = await backend({ policies: [text] })
    const images = Array.from(
      { length: MAX_REVIEWED_IMAGES },
      (_, index) => `${signed.reference}:t${index}@${signed.digest}`,
    )
    expect(await ask(images)).toMatchObject({
      status: 200,
      allowed: false,
      reason: expect.stringMatching(/^Policy signed error: .*4000/),
    })
    expect(await ask([...images, 'one:more'])).toMatchObject({
      status: 200,
      allowed: false,
      reason: `the ImageReview has ${MAX_REVIEWED_IMAGES + 1} images; the limit is ${MAX_REVIEWED_IMAGES}`,
    })
  })
})

describe('what stands in the way', () => {
  test('a registry that is down denies, and the log says that the result is inconclusive', async () => {
    const { ask, lines } = await backend()
    world.registry.failures.add({ kind: 'status', status: 503 })
    const answer = await ask([signed.pinned])
    expect(answer).toMatchObject({ status: 200, allowed: false })
    expect(answer.reason).toMatch(
      /^Policy signed error: registry \S+ is unavailable, so Countersign could not verify/,
    )
    expect(lastRequestIn(lines)).toMatchObject({ phase: 'image-review', cause: 'inconclusive' })
  })

  test('a key that nobody gives out denies', async () => {
    const text = policy().replace(/data: \|\n(?: {12}.*\n)+/, 'kms: awskms:///alias/release\n')
    const { ask } = await backend({
      policies: [text],
      members: { kms: { region: 'eu-central-1' } },
    })
    const answer = await ask([signed.pinned])
    expect(answer).toMatchObject({ status: 200, allowed: false })
    expect(answer.reason).toContain('could not verify')
  })

  test('time that is up denies with HTTP 200', async () => {
    const { ask, lines } = await backend()
    world.registry.failures.add({ kind: 'stall' })
    allowTimeout(SHORTEST_DEADLINE_MS)
    const answer = await ask([signed.pinned], {}, '?timeout=1s')
    expect(answer).toMatchObject({ status: 200, allowed: false })
    expect(lastRequestIn(lines)).toMatchObject({ verdict: 'deny', cause: 'inconclusive' })
    world.registry.failures.clear()
  })

  test.each<[string, string | Uint8Array, RegExp]>([
    ['nothing', '', /JSON/],
    ['what is no JSON', '{"kind":', /JSON/],
    ['bytes that are no text', new Uint8Array([0xff, 0xfe]), /UTF-8/],
    ['null', 'null', /\(review\)/],
    ['an AdmissionReview', JSON.stringify(reviewOf({}, { kind: 'AdmissionReview' })), /kind/],
    [
      'another version',
      JSON.stringify(reviewOf({}, { apiVersion: 'imagepolicy.k8s.io/v1' })),
      /apiVersion: must be "imagepolicy.k8s.io\/v1alpha1"/,
    ],
    ['no spec', JSON.stringify(reviewOf(null)), /spec/],
    [
      'an image that is no text',
      JSON.stringify(reviewOf({ containers: [{ image: ['a'] }] })),
      /containers\[0\]\.image/,
    ],
    ['nesting without an end', `{"spec":${'['.repeat(100_000)}`, /JSON|nest|deep/],
  ])(
    '%s is denied with HTTP 200: anything else would be left to defaultAllow',
    async (_, body, reason) => {
      const { send, lines } = await backend()
      const answer = await read(await send(body))
      expect(answer).toMatchObject({ status: 200, allowed: false })
      expect(answer.reason).toMatch(reason)
      expect(lastRequestIn(lines)).toMatchObject({
        event: 'decision',
        verdict: 'deny',
        cause: 'inconclusive',
      })
    },
  )

  test('whatever a body holds gets an answer, and a yes only what is nothing but good images', async () => {
    const { send } = await backend()
    const odd = fc.jsonValue({ maxDepth: 2 })
    const image = fc.oneof(
      { weight: 3, arbitrary: fc.constant(signed.pinned) },
      { weight: 1, arbitrary: fc.constant(unsigned.pinned) },
      { weight: 1, arbitrary: odd },
    )
    const spec = fc.record(
      {
        containers: fc.oneof(fc.array(fc.record({ image }), { maxLength: 3 }), odd),
        annotations: fc.oneof(fc.constant({}), odd),
        namespace: fc.oneof(fc.constant('shop'), odd),
      },
      { requiredKeys: [] },
    )
    const kind = fc.oneof(
      { weight: 5, arbitrary: fc.constant('ImageReview') },
      { weight: 1, arbitrary: odd },
    )
    let admissions = 0
    await fc.assert(
      fc.property(spec, kind, async (given, named) => {
        const answer = await read(await send(JSON.stringify(reviewOf(given, { kind: named }))))
        expect(answer.status).toBe(200)
        if (!answer.allowed) return
        admissions++
        expect(named).toBe('ImageReview')
        const list = (given.containers ?? []) as { image: unknown }[]
        for (const each of list) expect(each).toEqual({ image: signed.pinned })
      }),
      { numRuns: scale(300) },
    )
    expect(admissions).toBeGreaterThan(20)
  })

  test('a body that is too large, and one of another type, are denied with HTTP 200', async () => {
    const { send, ask } = await backend({ cluster: { limits: { bodyBytes: 65_536 } } })
    const large = { annotations: { 'a.image-policy.k8s.io/b': 'x'.repeat(70_000) } }
    expect(await ask([signed.pinned], large)).toMatchObject({
      status: 200,
      allowed: false,
      reason: 'the ImageReview is larger than limits.bodyBytes or this platform allows',
    })
    const typed = await send(JSON.stringify(reviewOf({})), undefined, {
      'content-type': 'text/plain',
    })
    expect(await read(typed)).toMatchObject({ status: 200, allowed: false })
  })

  test('an unexpected error denies with HTTP 200 and keeps its text in the log', async () => {
    const fetch = () => {
      throw new TypeError('secret inside')
    }
    const broken = { ...NO_KMS, getPublicKey: fetch }
    const deployment = await createDeployment(configOf({}), await policiesIn([policy()]))
    const policies = [{ ...deployment.policies[0]!, matchConditions: 7 }]
    const { ask, lines } = served(
      { ...deployment, policies: policies as unknown as CompiledPolicy[] },
      { kms: broken },
    )
    const answer = await ask([signed.pinned])
    expect(answer).toMatchObject({ status: 200, allowed: false })
    expect(answer.reason).toBe('Countersign failed internally; see the function log')
    expect(JSON.stringify(lastRequestIn(lines))).toContain('INTERNAL')
  })

  test('reviews beyond the limit of a cluster are denied with HTTP 200', async () => {
    const { ask } = await backend({ cluster: { limits: { concurrentReviews: 1 } } })
    const answers = await Promise.all([ask([signed.pinned]), ask([signed.pinned])])
    expect(answers.map(({ status }) => status)).toEqual([200, 200])
    expect(answers.map(({ allowed }) => allowed).sort()).toEqual([false, true])
  })
})

describe('callers', () => {
  test.each([
    ['an unknown cluster', `nowhere/${TOKEN}/image-review`, 'cluster'],
    ['a wrong token', 'prod/wrong/image-review', 'token'],
    ['a cluster without image reviews', `webhooks-only/${TOKEN}/image-review`, 'image-review'],
  ])('%s gets the empty 404 of a path that is not there', async (_, path, refusal) => {
    const { send, lines } = await backend()
    const response = await send(JSON.stringify(reviewOf({})), path)
    expect([response.status, await response.text()]).toEqual([404, ''])
    expect(lastRequestIn(lines)).toMatchObject({ event: 'refused', refusal, phase: 'image-review' })
    expect(JSON.stringify(lines)).not.toContain(TOKEN)
  })

  test.each(['/signed', '/ivpol', 's'])('the path has nothing behind it: %j', async (rest) => {
    const { send } = await backend()
    const response = await send(JSON.stringify(reviewOf({})), `prod/${TOKEN}/image-review${rest}`)
    expect(response.status).toBe(404)
  })

  test('the function for image reviews answers for nothing else', async () => {
    const { ask, send } = await backend({
      make: (...args) => createApp(...args, { 'image-review': createImageReviewApp }),
    })
    expect(await ask([unsigned.pinned])).toMatchObject({ allowed: false, reason: UNSIGNED })
    for (const path of ['ivpol/validate', 'ivpol/mutate', 'nivpol/validate/signed']) {
      expect((await send('{}', `prod/${TOKEN}/${path}`)).status).toBe(404)
    }
  })
})
