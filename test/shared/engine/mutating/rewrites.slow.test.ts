import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { listed, load } from '#test/shared/policy/documents.ts'
import { when } from '../validating/setup.ts'
import {
  annotated,
  CACHED,
  count,
  DENIED,
  exempting,
  forAll,
  inNamespaces,
  LOST,
  ORIGIN,
  POD,
  REWRITE,
  SCANNED,
  SPEC,
  verifying,
  WHERE,
  withCache,
  withScan,
} from './rewrites-setup.ts'
import { about, mutate, mutating, patch, running } from './setup.ts'

describe('a rewrite that takes an image out of its denying policy', () => {
  test('is denied, without the advice to annotate, where default deny matches the new name', async () => {
    const { status } = await mutate(withCache(forAll("i.contains('@')")), about(POD))
    expect(status?.message).toBe(DENIED.split(', or let in unverified')[0] + WHERE)
  })

  test.each([
    ['the policy has both names', [REWRITE, verifying(['origin', 'cache'])]],
    ['the annotation allows it', [annotated('true'), ORIGIN]],
    ['another policy requires a signature of the new name', withCache({})],
    ['that policy asks for an exact count', withCache(forAll(`${count()} == 1`))],
    [
      'that policy has a block list too',
      withCache(forAll(`${count()} > 0 && ${count('blocked')} == 0`)),
    ],
    ['an exception exempts the image from that policy', [...withCache({}), exempting('cache', {})]],
    [
      'both policies select the same namespaces',
      [REWRITE, verifying(['origin'], inNamespaces('a')), verifying(['cache'], inNamespaces('a'))],
    ],
    [
      'the old policy skips the namespace',
      [REWRITE, verifying(['origin'], when("request.namespace == 'a'"))],
    ],
    ['that policy wants a digest too', withCache(forAll(`i.contains('@') && ${count()} > 0`))],
    [
      'a later policy gives it a name that is verified',
      [
        { ...rewriting('origin.test', 'other.test'), metadata: { name: 'first' } },
        rewriting('other.test', 'cache.test'),
        verifying(['origin', 'cache']),
      ],
    ],
  ])('is applied without a warning if %s', async (_, documents) => {
    const { status, warnings, object } = await mutate(documents, about(POD))
    expect([status, warnings, object.spec]).toEqual([undefined, [], CACHED])
  })

  const cache = (spec: object, annotations = {}) => ({
    ...verifying(['cache'], spec),
    metadata: { name: 'cache', annotations },
  })

  test.each([
    ['a signature and a scan', cache(withScan(`${SCANNED} && ${count()} > 0`))],
    [
      'a signature and a payload that it reads first',
      cache(withScan(`extractPayload(i, attestations.scan).predicate.ok && ${count()} > 0`)),
    ],
    [
      'an attestation that names the maker',
      cache(withScan(SCANNED), { 'countersign.dev/signer': 'scan' }),
    ],
  ])('is applied if the new policy requires, of two images, %s', async (_, policy) => {
    const containers = [...SPEC.containers, { name: 'b', image: 'origin.test/shop/b:1' }]
    const answer = await mutate([REWRITE, ORIGIN, policy], about(running('Pod', { containers })))
    expect([answer.status, answer.warnings]).toEqual([undefined, []])
  })

  test.each([
    ["a signer's trial", {}, []],
    ['a scan', withScan(SCANNED), [expect.stringContaining(LOST)]],
  ])(
    'gives a trial that %s follows the warnings of its later verdict',
    async (_, spec, warnings) => {
      const trial = { validationActions: ['Audit'] }
      const documents = [REWRITE, verifying(['origin'], trial), cache({ ...spec, ...trial })]
      expect(await mutate(documents, about(POD))).toMatchObject({ allowed: true, warnings })
    },
  )

  test('is only warned of if the policy does not deny', async () => {
    const audited = verifying(['origin'], { validationActions: ['Audit'] })
    const { warnings, object } = await mutate([REWRITE, audited], about(POD))
    expect([warnings, object.spec]).toEqual([[expect.stringContaining(LOST)], CACHED])
  })

  const volume = { name: 'model', image: { reference: 'origin.test/shop/app:1' } }
  const replacing = (path: string, value: string) =>
    mutating('rewrite', [patch(`op: 'replace', path: '${path}', value: ${value}`)])

  test.each<{ name: string; documents: object[]; object: JsonObject; fix?: string }>([
    { name: 'a template', documents: [REWRITE, ORIGIN], object: running('CronJob', SPEC) },
    {
      name: 'a template whose Pods alone are verified',
      documents: [
        REWRITE,
        verifying(['origin'], { autogen: { podControllers: { controllers: [] } } }),
      ],
      object: running('Deployment', SPEC),
    },
    {
      name: 'a container that is renamed',
      documents: [
        replacing('/spec/containers/0', "{'name': 'b', 'image': 'cache.test/shop/app:1'}"),
        ORIGIN,
      ],
      object: POD,
    },
    {
      name: 'a container that is renamed beside a new one',
      documents: [
        replacing(
          '/spec/containers',
          "[{'name': 'side', 'image': 'side'}, {'name': 'b', 'image': 'cache.test/shop/app:1'}]",
        ),
        ORIGIN,
      ],
      object: POD,
    },
    {
      name: 'a container that becomes an init container',
      documents: [
        replacing(
          '/spec',
          "{'initContainers': [{'name': 'app', 'image': 'cache.test/shop/app:1'}]}",
        ),
        ORIGIN,
      ],
      object: POD,
    },
    {
      name: 'a container whose new policy is content with another, signed one',
      documents: withCache({
        validations: [{ expression: `images.containers.exists(i, ${count()} > 0)` }],
      }),
      object: running('Pod', {
        containers: [...SPEC.containers, { name: 'b', image: 'cache.test/shop/b:1' }],
      }),
    },
    {
      name: 'a Pod that an exception exempts from the old policy',
      documents: [REWRITE, ORIGIN, exempting('origin', {})],
      object: POD,
    },
    {
      name: "a Pod whose new policy is its namespace's own",
      documents: [
        REWRITE,
        ORIGIN,
        {
          ...verifying(['cache']),
          kind: 'NamespacedImageValidatingPolicy',
          metadata: { name: 'cache', namespace: 'shop' },
        },
      ],
      object: POD,
    },
    {
      name: 'an image that an extractor finds',
      documents: [
        replacing('/spec/volumes/0/image/reference', "'cache.test/shop/app:1'"),
        verifying(['origin'], {
          images: [
            { name: 'volumes', expression: 'object.spec.volumes.map(v, v.image.reference)' },
          ],
        }),
      ],
      object: running('Pod', { containers: [{ name: 'a', image: 'a' }], volumes: [volume] }),
    },
    {
      name: 'a Pod that the match conditions then skip',
      documents: [
        REWRITE,
        verifying(
          ['origin', 'cache'],
          when("object.spec.containers[0].image.startsWith('origin')"),
        ),
      ],
      object: POD,
      fix: 'make its matchConditions',
    },
  ])('is denied in $name', async ({ documents, object, fix = 'add a glob' }) => {
    expect((await mutate(documents, about(object))).status?.message).toContain(`${LOST}${fix}`)
  })

  test.each([
    { globs: ['origin.test/shop/other:*', 'origin.test/shop/app:*'], is: 'cache.test/shop/app:*' },
    { globs: ['origin.test/shop/*'], is: 'cache.test/shop/*' },
    { globs: ['origin.*'], is: 'cache.test/shop/app:*' },
  ])('advises $is for a policy with $globs, which is no wider', async ({ globs, is }) => {
    const policy = verifying(['origin'], { matchImageReferences: globs.map((glob) => ({ glob })) })
    expect((await mutate([REWRITE, policy], about(POD))).status?.message).toContain(`as ${is} to`)
  })
})

describe('the annotation that allows such a rewrite', () => {
  test('changes the hash of the policy', async () => {
    const hashOf = async (document: object) => (await load([document])).policies[0]?.hash
    expect(await hashOf(annotated('false'))).toBe(await hashOf(REWRITE))
    expect(await hashOf(annotated('true'))).not.toBe(await hashOf(REWRITE))
  })

  test('takes only true and false', async () => {
    expect(listed((await load([annotated('yes')])).errors)).toEqual([
      expect.stringContaining('Unsupported value: "yes"'),
    ])
  })
})
