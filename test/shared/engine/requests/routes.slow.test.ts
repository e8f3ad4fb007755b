import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { podWith, policyText, requestFor } from '#test/fakes/world.ts'
import {
  about,
  deployment,
  LENIENT,
  setUp,
  signed,
  unsigned,
  useSignedImages,
  world,
} from './setup.ts'

useSignedImages()

describe('routes', () => {
  const saying = (name: string, message: string, namespace?: string) => {
    const validations = `    - {expression: 'false', message: ${message}}`
    const text = policyText(world.keys, { name, validations, spec: LENIENT })
    return namespace === undefined
      ? text
      : text
          .replace('kind: Image', 'kind: NamespacedImage')
          .replace(`  name: ${name}\n`, `  name: ${name}\n  namespace: ${namespace}\n`)
  }
  const texts = () => [
    saying('sign', 'A', 'team-a'),
    saying('sign', 'B', 'team-b'),
    saying('sign', 'cluster'),
    saying('other', 'other'),
  ]
  const ALL_OF_A = 'Policy other failed: other; Policy sign failed: cluster; Policy sign failed: A'
  const podIn = (namespace?: string, image = unsigned.pinned) =>
    requestFor(podWith([image], { name: 'web', ...(namespace && { namespace }) }))

  test.each([
    { route: 'nivpol/validate/sign', namespace: 'team-a', says: 'Policy sign failed: A' },
    { route: 'nivpol/validate/sign', namespace: 'team-b', says: 'Policy sign failed: B' },
    { route: 'nivpol/validate', namespace: 'team-b', says: 'Policy sign failed: B' },
    { route: 'ivpol/validate/sign', namespace: 'team-a', says: 'Policy sign failed: cluster' },
    {
      route: 'ivpol/validate',
      namespace: 'team-a',
      says: 'Policy other failed: other; Policy sign failed: cluster',
    },
    { route: 'ivpol/validate//other//', namespace: 'team-a', says: 'Policy other failed: other' },
    { route: 'nivpol/validate/sign', namespace: 'team-c', says: undefined },
    { route: 'nivpol/validate', namespace: 'team-c', says: undefined },
    { route: 'nivpol/validate/sign', namespace: undefined, says: undefined },
    { route: 'nivpol/validate', namespace: undefined, says: undefined },
    { route: 'nivpol/validate/other', namespace: 'team-a', says: ALL_OF_A },
    { route: 'ivpol/validate/unknown', namespace: 'team-a', says: ALL_OF_A },
  ])('$route in $namespace: $says', async ({ route, namespace, says }) => {
    const call = await setUp(texts())
    const answer = await call(route, podIn(namespace))
    expect([answer.allowed, answer.status?.message]).toEqual([says === undefined, says])
  })

  test.each([
    { route: 'nivpol/mutate/sign', namespace: 'team-a', pins: true },
    { route: 'nivpol/mutate/sign', namespace: 'team-c', pins: false },
    { route: 'nivpol/mutate', namespace: undefined, pins: false },
    { route: 'ivpol/mutate/sign', namespace: 'team-c', pins: true },
    { route: 'ivpol/mutate/unknown', namespace: 'team-c', pins: true },
  ])('$route in $namespace pins: $pins', async ({ route, namespace, pins }) => {
    const call = await setUp(texts())
    const answer = await call(route, podIn(namespace, unsigned.tagged))
    expect([answer.allowed, answer.patch !== undefined]).toEqual([true, pins])
  })

  test.each([
    { granted: 'sign', ivpol: 'Policy sign failed: cluster', nivpol: undefined },
    { granted: 'team-a/sign', ivpol: undefined, nivpol: 'Policy sign failed: A' },
    { granted: 'team-b/sign', ivpol: undefined, nivpol: undefined },
  ])('of a cluster with $granted evaluate no other policy', async ({ granted, ivpol, nivpol }) => {
    const call = await setUp(texts(), {}, [granted])
    const isNamespaced = granted.includes('/')
    for (const names of [[], ['sign'], ['sign', 'other']]) {
      const path = ['validate', ...names].join('/')
      const cluster = await call(`ivpol/${path}`, podIn('team-a'))
      const own = await call(`nivpol/${path}`, podIn('team-a'))
      // A name that the cluster lacks makes the webhook stale, so it gets the policies of both kinds.
      const ifStale = (isKnown: boolean) =>
        names.some((name) => name !== 'sign' || !isKnown) ? (ivpol ?? nivpol) : undefined
      expect([cluster.status?.message, own.status?.message]).toEqual([
        ivpol ?? ifStale(!isNamespaced),
        nivpol ?? ifStale(isNamespaced),
      ])
    }
  })

  test('name a policy, and its autogen variants are evaluated under that name', async () => {
    const text = about('pods', { name: 'sign' }).replace('apiVersions: ["*"]', 'apiVersions: [v1]')
    const call = await setUp([text])
    for (const object of [
      deployment(unsigned.pinned),
      {
        ...deployment('', 'CronJob', 'batch/v1'),
        spec: { jobTemplate: { spec: deployment(unsigned.pinned).spec as JsonObject } },
      },
    ]) {
      const denied = await call('ivpol/validate/sign', requestFor(object))
      expect(denied.status.message).toContain('Policy sign failed: every image must be signed (')
      expect(denied.status.details.causes).toMatchObject([
        { reason: 'ImageVerificationFailed', field: `sign[${unsigned.pinned}]` },
      ])
    }
    const good = await call('ivpol/validate/sign', requestFor(deployment(signed.pinned)))
    expect(good.allowed).toBe(true)
  })
})
