import * as fc from 'fast-check'
import { afterAll, beforeAll, expect } from 'vitest'
import type { Engine } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  callFor,
  createWorld,
  patched,
  policyText,
  requestFor,
  type World,
} from '#test/fakes/world.ts'
import { scale } from '#test/runner/random.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'

useHeldTimers()

/** Random lives of a Pod, which may be older than the policy. Only Pods run images, whatever made them. */

let world: World
let texts: string[]

beforeAll(async () => {
  world = await createWorld()
  const pushed = [
    await world.push('shop/good', ['release']),
    await world.push('shop/other', ['release']),
    await world.push('shop/unsigned', []),
  ]
  texts = pushed.flatMap(({ tagged, pinned }) => [tagged, pinned])
})
afterAll(() => world.close())

const LISTS = ['containers', 'initContainers', 'ephemeralContainers'] as const
type Pod = {
  apiVersion: string
  kind: string
  metadata: JsonObject
  spec: Record<(typeof LISTS)[number], { name: string; image: string }[]>
}

const image = fc.nat({ max: 5 })
const seldom = fc.nat({ max: 4 }).map((n) => n === 4)
const step = fc.record({
  container: fc.option(
    fc.record({ list: fc.constantFrom(...LISTS), name: fc.constantFrom('a', 'b'), image }),
    { freq: 3 },
  ),
  team: fc.constantFrom('mine', 'yours'),
  isOwned: fc.boolean(),
  isDeleted: seldom,
  annotations: fc.constantFrom('kept', 'none', 'of the first'),
  /** As when the mutating webhook fails open, or a later one undoes its work. */
  skipsMutate: seldom,
  /** A manifest that names tags, applied again. */
  dropsDigests: seldom,
  isRegistryDown: seldom,
})
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

function changed(old: Pod, each: Step, first: Pod | undefined): Pod {
  const { metadata, spec } = structuredClone(old)
  if (each.dropsDigests) for (const one of spec.containers) one.image = one.image.replace(/@.*/, '')
  if (each.container) {
    const { list, name, image } = each.container
    spec[list] = [
      ...spec[list].filter((one) => one.name !== name),
      { name, image: texts[image] ?? '' },
    ]
  }
  metadata.labels = { team: each.team }
  metadata.ownerReferences = each.isOwned ? [{ kind: 'MadeUp', name: 'x', controller: true }] : []
  if (each.isDeleted) metadata.deletionTimestamp = '2026-03-01T12:00:00Z'
  if (each.annotations === 'none') delete metadata.annotations
  if (each.annotations === 'of the first') metadata.annotations = first?.metadata.annotations ?? {}
  return { ...old, metadata, spec }
}

/** What is stored, or null where the request is denied. */
async function write(engine: Engine, sent: Pod, oldObject: Pod | null, each?: Step) {
  const isDebug = oldObject !== null && each?.container?.list === 'ephemeralContainers'
  const request = (object: Pod) =>
    requestFor(object, {
      operation: oldObject ? 'UPDATE' : 'CREATE',
      oldObject,
      ...(isDebug && { subResource: 'ephemeralcontainers' }),
    })
  const object = each?.skipsMutate
    ? sent
    : (patched(sent, await engine.mutate(request(sent), callFor())) as Pod)
  return (await engine.validate(request(object), callFor())).allowed ? object : null
}

function placesOf(pod: Pod | null): string[] {
  return LISTS.flatMap((list) =>
    (pod?.spec[list] ?? []).map(({ name, image }) => `${list} ${name} ${image}`),
  )
}

const READS_LABELS = `    - expression: >-
        object.metadata.?labels.team.orValue('') != 'nobody' &&
        (images.containers + images.initContainers + images.ephemeralContainers)
        .all(image, verifyImageSignatures(image, [attestors.release]) > 0)`

testVariants(
  [
    { onMissing: 'verify', reads: 'images', validations: '' },
    { onMissing: 'deny', reads: 'images', validations: '' },
    { onMissing: 'verify', reads: 'labels too', validations: READS_LABELS },
    { onMissing: 'deny', reads: 'labels too', validations: READS_LABELS },
  ] as const,
  oneIn(3),
)(
  'no sequence of requests brings in an unsigned image, and a stored object is stable (onMissing: $onMissing, the policy reads $reads)',
  async ({ onMissing, validations }) => {
    const engine = await world.engine([policyText(world.keys, { validations })], {
      outcomes: { onMissing, lifetimeMs: 120_000 },
    })
    const seen = { denied: 0, brought: 0, inBreach: 0 }
    const lives = fc.property(
      fc.boolean(),
      image,
      fc.array(step, { minLength: 2, maxLength: 6 }),
      async (isOld, start, steps) => {
        const containers = [{ name: 'a', image: texts[start] ?? '' }]
        const manifest: Pod = {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { name: 'web', namespace: 'shop' },
          spec: { containers, initContainers: [], ephemeralContainers: [] },
        }
        let stored = isOld ? manifest : null
        let first: Pod | undefined
        for (const each of steps) {
          world.reset()
          if (each.isRegistryDown) world.registry.failures.add({ kind: 'status', status: 501 })
          const sent = changed(stored ?? manifest, each, first)
          const before = placesOf(stored)
          const next = await write(engine, sent, stored, each)
          if (next === null) {
            seen.denied++
            expect(
              each.isRegistryDown || placesOf(sent).some((place) => !before.includes(place)),
            ).toBe(true)
            continue
          }
          const brought = placesOf(next).filter((place) => !before.includes(place))
          const isInBreach = placesOf(next).some((place) => place.includes('unsigned'))
          const isVerified = (place: string) => place.includes('@') && !place.includes('unsigned')
          // Only a debug container may join a Pod that is in breach.
          const mayJoin = (place: string) => !isInBreach || place.startsWith('ephemeralContainers')
          expect(brought.filter((place) => !isVerified(place) || !mayJoin(place))).toEqual([])
          expect(await write(engine, structuredClone(next), next)).toEqual(next)
          seen.brought += brought.length
          seen.inBreach += Number(isInBreach)
          stored = next
          first ??= next
        }
      },
    )
    await fc.assert(lives, { numRuns: scale(60) })
    expect(Math.min(...Object.values(seen))).toBeGreaterThan(5)
  },
)
