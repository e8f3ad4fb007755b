import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import type { Submission } from '#cli/http/submission.ts'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { BUSY_WAYS, type BusyWay, createBusyMutate } from '#test/fakes/busy.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { podWith, requestFor } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  AUDIT,
  connect,
  type Deployed,
  deploy,
  exception,
  type Settings,
} from './default-deny/setup.ts'
import { createShop, NO_PINS, OWN_WEBHOOK } from './shop.ts'
import { inEnv } from './stale-webhooks-setup.ts'

const { world, signed, unsigned, signer, byName, defaultDeny } = await createShop()
const { host } = world.registry
const [sidecar, blocked, stranger] = await Promise.all([
  world.push('shop/sidecar', ['release']),
  world.push('shop/blocked', ['release']),
  world.push('stranger/shell', []),
])
const digestOf = ({ pinned }: { pinned: string }) => pinned.split('@')[1]!

const shop = (spec = {}) => signer('shop', 'release', spec)
const block = () =>
  printedBlock([digestOf(blocked)], [`${host}/shop/blocked`, `${host}/shop/signed`])
const rule = (expression: string) =>
  requireTeam('rule', ['pods'], {
    validation: { expression },
    spec: { validationActions: ['Deny'] },
  })
const WANTS_DIGESTS = rule("object.spec.containers.all(c, c.image.contains('@'))")
const ONLY_DIGESTS = { validationConfigurations: { mutateDigest: false, required: false } }
const SEAL_ONLY = {
  config: { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } },
}
const TRY_AGAIN = /^503 .*the mutate function is busy/
const UNSIGNED = /^403 .*no signature found/

/** Gives the functions that send an object while mutate is idle, and while it is busy for the URLs that match. */
async function open(documents: readonly object[], { config, cluster }: Settings = {}) {
  const deployed = await deploy(world, documents, {
    config: { ...config },
    cluster: { limits: { concurrentReviews: 1000 }, ...cluster },
  })
  const through = async (post: Deployed['post'], urls = /ivpol\/mutate/) => {
    const route: Deployed['post'] = (url, body) =>
      (urls.test(url) ? post : deployed.post)(url, body)
    // The API server shows any one denial, so each of them has to be right.
    return async (object: JsonObject, more?: Partial<Submission>) => {
      const denials: string[] = []
      const noting: Deployed['post'] = async (url, body) => {
        const response = await route(url, body)
        const { status } = response.ok ? Object(await response.clone().json()).response : {}
        if (status) denials.push(`${status.code} ${status.message}`)
        return response
      }
      const admit = await connect(world, { ...deployed, post: noting }, deployed)
      const result = await admit(object, more)
      return {
        said: denials.sort()[0] ?? result.verdict,
        stored: result.object!,
        status: result.status,
      }
    }
  }
  const busy = (way: BusyWay = 'is at its limit of reviews', urls?: RegExp) => {
    const post = createBusyMutate(deployed.deployment, way)
    return through((url, review) => post(url, stringifyJson(review)), urls)
  }
  return { ...deployed, through, idle: await through(deployed.post), busy }
}

const deployment = (image: string): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace: 'shop' })
const withSpec = (pod: JsonObject, more: JsonObject) => ({
  ...pod,
  spec: { ...objectAt(pod, 'spec'), ...more },
})
const withImages = (pod: JsonObject, images: string[]) =>
  withSpec(pod, objectAt(podWith(images), 'spec'))

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

describe('while mutate is busy', () => {
  testVariants(BUSY_WAYS)(
    'because it %s, a tag gets 503, and a digest its verdict',
    async (way) => {
      const { busy, lines } = await open([shop()])
      const send = await busy(way)
      expect((await send(podWith([signed.tagged]))).said).toMatch(TRY_AGAIN)
      expect(lines.at(-1)).toMatchObject({ verdict: 'deny', cause: 'inconclusive', seal: 'absent' })
      expect((await send(podWith([unsigned.pinned]))).said).toMatch(UNSIGNED)
      expect((await send(podWith([signed.pinned]))).said).toBe('admitted')
    },
  )

  test('because Lambda throttles it and its webhook fails open, no webhook gives 403', async () => {
    const { through } = await open([shop({ failurePolicy: 'Ignore' }), WANTS_DIGESTS])
    const send = await through(async () => new Response('{}', { status: 429 }))
    expect((await send(podWith([signed.tagged]))).said).toMatch(TRY_AGAIN)
  })

  const namespaced = {
    ...shop(),
    kind: 'NamespacedImageValidatingPolicy',
    metadata: { name: 'shop', namespace: 'shop' },
  }
  const byDigest = (policy: string) => exception([policy], { images: [signed.pinned] })

  testVariants<[string, object[], Settings?]>(
    [
      ['default deny', [shop(), defaultDeny()]],
      ['default deny in another webhook', [shop(OWN_WEBHOOK), defaultDeny()]],
      ['default deny on trial', [shop(), defaultDeny(AUDIT)]],
      [
        'default deny and an exception to the signer',
        [shop(), defaultDeny(), exception(['shop'], { images: [signed.tagged] })],
      ],
      ['a block in another webhook', [shop(OWN_WEBHOOK), block()]],
      ['a policy that only wants digests', [shop(OWN_WEBHOOK), byName('true', ONLY_DIGESTS)]],
      [
        'an exception by digest',
        [shop(OWN_WEBHOOK), byName('false', NO_PINS), byDigest('by-name')],
      ],
      ['a ValidatingPolicy that wants digests', [shop(), WANTS_DIGESTS]],
      ['a namespaced policy that pins', [namespaced, WANTS_DIGESTS]],
      ['a trial beside the signer', [shop(), byName('false', AUDIT)]],
      ['onMissing: deny', [shop(), WANTS_DIGESTS], SEAL_ONLY],
      ['onMissing: deny and default deny', [shop(OWN_WEBHOOK), defaultDeny()], SEAL_ONLY],
    ],
    oneIn(3),
  )('under %s, a tag gets 503', async (_, documents, settings) => {
    const { idle, busy } = await open(documents, settings)
    const send = await busy()
    expect((await send(podWith([signed.tagged]))).said).toMatch(TRY_AGAIN)
    expect((await idle(podWith([signed.tagged]))).said).toBe('admitted')
  })

  test('for one webhook only, the others give 503 too', async () => {
    const { busy } = await open(
      [shop(OWN_WEBHOOK), byName('true', ONLY_DIGESTS), defaultDeny()],
      SEAL_ONLY,
    )
    const send = await busy(undefined, /ivpol\/mutate\/shop/)
    expect((await send(podWith([signed.tagged]))).said).toMatch(TRY_AGAIN)
  })

  test('for the signer only, the seal of a trial that left the tag changes nothing', async () => {
    const { busy } = await open([shop(OWN_WEBHOOK), byName('true', AUDIT)])
    const send = await busy(undefined, /ivpol\/mutate\/shop/)
    expect((await send(podWith([signed.tagged]))).said).toMatch(TRY_AGAIN)
  })

  test('a Pod that is applied again gets 503 from a rule that wants its stored digest', async () => {
    const wantsStored = rule(`object.spec.containers[0].image == '${signed.pinned}'`)
    const { idle, busy } = await open([shop(), wantsStored])
    const { stored: oldObject } = await idle(podWith([signed.tagged]))
    const pod = JSON.parse(stringifyJson(oldObject).replaceAll(signed.pinned, signed.tagged))
    expect((await (await busy())(pod, { operation: 'UPDATE', oldObject })).said).toMatch(TRY_AGAIN)
  })

  test('a policy gives 503 in a namespace that only its webhook can select', async () => {
    const { post, generated } = await open([shop(inEnv('prod'))])
    expect(await validate({ post, generated }, podWith([signed.tagged]))).toMatch(TRY_AGAIN)
  })

  test('validate asks no registry about a tag, and one that no policy pins gets 403', async () => {
    const send = await (await open([shop(), block(), defaultDeny()])).busy()
    expect((await send(podWith([unsigned.tagged]))).said).toMatch(TRY_AGAIN)
    expect((await send(podWith([stranger.tagged]))).said).toMatch(/^403 .*no policy names a signer/)
    expect(world.registry.requests).toEqual([])
  })

  test('a ValidatingPolicy that denies for another reason asks no registry', async () => {
    const { busy, lines } = await open([shop(), rule('false')])
    expect((await (await busy())(podWith([signed.tagged]))).said).toMatch(/^403 Policy rule/)
    expect(lines.find(({ scope }) => scope === 'vpol')).toMatchObject({ calls: { registry: 0 } })
  })

  test('a rewritten tag gets 503, and a busy rewrite 429', async () => {
    const { busy } = await open([shop(), defaultDeny(), rewriting('old.example', host)])
    const pod = podWith([signed.tagged.replace(host, 'old.example')])
    expect((await (await busy())(pod)).said).toMatch(TRY_AGAIN)
    expect((await (await busy(undefined, /\/mpol\//))(pod)).said).toMatch(/^429 /)
  })

  test('a workload that leaves its tags to its Pods passes', async () => {
    const { busy } = await open([shop(), defaultDeny()])
    expect((await (await busy())(deployment(signed.tagged))).said).toBe('admitted')
  })

  test.each<[string, Settings]>([
    ['is pinned', { cluster: { pin: 'workloads' } }],
    ['needs a seal', SEAL_ONLY],
  ])('a workload that %s gets 503, also on an update', async (_, settings) => {
    const { idle, busy } = await open([shop(), defaultDeny()], settings)
    const send = await busy()
    expect((await send(deployment(signed.tagged))).said).toMatch(TRY_AGAIN)
    const { stored: oldObject } = await idle(deployment(signed.tagged))
    const update = (image: string) =>
      send(withMetadata(deployment(image), objectAt(oldObject, 'metadata')), {
        operation: 'UPDATE',
        oldObject,
      })
    expect((await update(sidecar.tagged)).said).toMatch(TRY_AGAIN)
    expect((await update(signed.tagged)).said).toMatch(settings.cluster ? TRY_AGAIN : 'admitted')
  })

  test('kubectl debug gets 503, unless its tag does not exist', async () => {
    const { idle, busy } = await open([shop(), defaultDeny()])
    const { stored: oldObject } = await idle(podWith([signed.tagged]))
    const debug = async (image: string) => {
      const pod = withSpec(oldObject, { ephemeralContainers: [{ name: 'debug', image }] })
      const more = { operation: 'UPDATE', oldObject, subResource: 'ephemeralcontainers' } as const
      return (await (await busy())(pod, more)).said
    }
    expect(await debug(sidecar.tagged)).toMatch(TRY_AGAIN)
    expect(await debug(`${host}/shop/signed:none`)).toMatch(/^403 .*not found/)
  })

  test.each<[string, JsonObject]>([
    ['outcomes that pass', { [OUTCOMES_ANNOTATION]: '{"shop":{"status":"pass"}}' }],
    ['outcomes that are no JSON', { [OUTCOMES_ANNOTATION]: '{' }],
    ['a forged seal', { [SEAL_ANNOTATION]: `v1.a.e30.${'A'.repeat(43)}` }],
    ["the digest map's mark", { [MARK_ANNOTATION]: 'waiting' }],
    ['a mark that the map was used', { [MARK_ANNOTATION]: `used ${unsigned.tagged}` }],
  ])('a Pod that brings %s is not admitted', async (_, annotations) => {
    for (const settings of [{}, SEAL_ONLY]) {
      const send = await (await open([shop()], settings)).busy()
      const pod = (image: string) => withMetadata(podWith([image]), { annotations })
      expect((await send(pod(signed.tagged))).said).toMatch(TRY_AGAIN)
      expect((await send(pod(unsigned.tagged))).said).toMatch(TRY_AGAIN)
    }
  })
})

/** The answer of the first validating webhook for a Pod that no mutate has seen as it is. */
async function validate(
  { post, generated }: Pick<Deployed, 'post' | 'generated'>,
  pod: JsonObject,
): Promise<string> {
  const [webhook] = Object(generated.validating).webhooks
  const review = { apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview' }
  const request = JSON.parse(JSON.stringify(requestFor(pod)))
  const response = await post(webhook.clientConfig.url, { ...review, request })
  const { status } = Object(await response.json()).response
  return status ? `${status.code} ${status.message}` : 'admitted'
}

describe('after mutate has answered once', () => {
  test.each<[string, string[], RegExp, Settings?]>([
    ['a sidecar gets 503', [signed.pinned, sidecar.tagged], TRY_AGAIN],
    ['a sidecar without a seal gets 503', [signed.pinned, sidecar.pinned], TRY_AGAIN, SEAL_ONLY],
    [
      'a digest that a webhook removes gets 403',
      [signed.tagged],
      /^403 .*not have a digest; the image is in container c0$/,
    ],
    ['an image that a webhook replaces gets 403', [sidecar.pinned], /^403 /, SEAL_ONLY],
  ])('%s', async (_, images, expected, settings) => {
    const opened = await open([shop()], settings)
    const { stored } = await opened.idle(podWith([signed.tagged]))
    expect(await validate(opened, withImages(stored, images))).toMatch(expected)
  })

  test('a seal of another key gets 403', async () => {
    const opened = await open([shop()], SEAL_ONLY)
    const { stored } = await opened.idle(podWith([signed.tagged]))
    const annotations = objectAt(stored, 'metadata', 'annotations')
    const seal = String(annotations[SEAL_ANNOTATION]).replace('v1.a.', 'v1.b.')
    const pod = withMetadata(stored, { annotations: { ...annotations, [SEAL_ANNOTATION]: seal } })
    expect(await validate(opened, pod)).toMatch(/^403 .*policy not evaluated/)
  })
})

describe('a fault of the config gets 403 on every try', () => {
  test.each<[string, object[], Settings?]>([
    ['no policy pins', [shop(ONLY_DIGESTS)]],
    ['a rule wants digests that no policy adds', [shop(NO_PINS), WANTS_DIGESTS]],
  ])('if %s', async (_, documents, settings) => {
    const { idle } = await open(documents, settings)
    expect((await idle(podWith([signed.tagged]))).said).toMatch(/^403 /)
  })
})
