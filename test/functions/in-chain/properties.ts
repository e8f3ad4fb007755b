import { afterAll, beforeAll, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { findChanges } from '#shared/tools/apiserver/changes.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { Random } from '#test/generator/random.ts'
import { drawCluster, drawImage, type GeneratedCluster, isSigned } from './cluster.ts'
import { createSupply, type Supply } from './installation.ts'
import { imagesIn } from './objects.ts'
import { drawRequest } from './requests.ts'

const REQUESTS_PER_CLUSTER = 5

/** What changes when mutate seals anew. A Deployment's generation counts its annotations too. */
const OF_NEW_SEAL = [
  'metadata.annotations',
  `metadata.annotations[${SEAL_ANNOTATION}]`,
  `metadata.annotations[${OUTCOMES_ANNOTATION}]`,
  'metadata.generation',
]

/** One generated request and what became of it. */
interface Trial {
  /** Enough to find it again. */
  title: string
  /** What it is an example of. */
  traits: string[]
  message: string
  /** The images that were stored. */
  images: string[]
  isAdmitted: boolean
  /** Its images are signed and nothing interferes. */
  isDue: boolean
  /** What happened when the stored object was sent again. */
  unrest: string[]
}

/** The properties of Countersign inside the admission chain, over one cluster for each seed. */
export function chainProperties(seeds: readonly number[]): void {
  const trials: Trial[] = []
  let supply: Supply
  beforeAll(async () => {
    supply = await createSupply()
    for (const seed of seeds) trials.push(...(await trialsOf(seed, supply)))
  }, 600_000)
  afterAll(() => supply.world.close())

  test('every image that is admitted is signed and pinned', () => {
    const pinned = supply.signed.map((image) => image.pinned)
    expect(trials.find(({ images }) => images.some((one) => !pinned.includes(one)))).toBeUndefined()
  })

  test('signed images are admitted when nothing interferes', () => {
    expect(trials.find(({ isDue, isAdmitted }) => isDue && !isAdmitted)).toBeUndefined()
  })

  test('what is stored is at rest: sending it again changes nothing', () => {
    expect(trials.find(({ unrest }) => unrest.length > 0)).toBeUndefined()
  })

  test.each([
    ...['create', 'copy', 'set image', 'debug'].flatMap((what) => [
      `${what} admitted`,
      `${what} refused`,
    ]),
    ...['label', 'replace', 'owned Pod', 'due'].map((what) => `${what} admitted`),
    'our mutating-webhook changed in round 1',
    'our mutating-webhook failed in round 0',
    'our validating-webhook denied in round 0',
    'our validating-webhook failed in round 0',
    'other mutating-policy changed in round 1',
    'other mutating-webhook changed in round 1',
    'other mutating-webhook ignored in round 0',
  ])('the generator reaches: %s', (trait) => {
    const reached = trials.filter(({ traits }) => traits.includes(trait))
    expect(reached.length).toBeGreaterThan(trials.length / 200)
  })

  test('without the validating webhook, an unsigned image gets in', async () => {
    let isIn = false
    for (const seed of seeds) {
      const unguarded = await trialsOf(seed, supply, false)
      isIn = unguarded.some(({ images }) => images.some((image) => !isSigned(image, supply)))
      if (isIn) break
    }
    expect(isIn).toBe(true)
  })
}

async function trialsOf(seed: number, supply: Supply, isValidated = true): Promise<Trial[]> {
  const random = new Random(seed)
  const cluster = await drawCluster(random, supply, isValidated)
  const trials: Trial[] = []
  let stored: JsonObject | null = null
  while (trials.length < REQUESTS_PER_CLUSTER) {
    const request = drawRequest(random, cluster.kind, stored, drawImage(random, supply))
    const down = random.chance(0.12) ? random.pick(['mutate', 'validate'] as const) : undefined
    const result = await cluster.submit(request, down)
    const admitted = result.verdict === 'admitted' ? result.object : null
    const isDue =
      cluster.isCalm && !down && imagesIn(request.object).every((one) => isSigned(one, supply))
    // A new seal differs from the last, which has sometimes expired.
    supply.world.clock.now += random.chance(0.05) ? 150_000 : 1000
    trials.push({
      title: `seed ${seed}, request ${trials.length}, ${cluster.kind} in ${cluster.description}`,
      traits: traitsOf(result, [request.what, ...(isDue ? ['due'] : [])]),
      message: result.status.message,
      images: admitted ? imagesIn(admitted) : [],
      isAdmitted: admitted !== null,
      isDue,
      unrest: admitted ? await unrestOf(admitted, cluster) : [],
    })
    stored = admitted ?? stored
  }
  return trials
}

function traitsOf({ verdict, steps }: ChainResult, subjects: readonly string[]): string[] {
  const calls = steps.filter(({ parent }) => parent !== undefined)
  return [
    ...subjects.map((subject) => `${subject} ${verdict}`),
    ...calls.map(
      ({ name, stage, outcome, round }) =>
        `${name.includes('countersign') ? 'our' : 'other'} ${stage} ${outcome} in round ${round}`,
    ),
  ]
}

async function unrestOf(object: JsonObject, cluster: GeneratedCluster): Promise<string[]> {
  const again = await cluster.submit({ operation: 'UPDATE', object, oldObject: object })
  if (again.verdict !== 'admitted') return [again.status.message]
  const paths = findChanges(object, again.object).map(({ path }) => path)
  // Mutate is then shown a new image each time, and cannot know that it will be taken back.
  return again.isOverruled ? paths.filter((path) => !OF_NEW_SEAL.includes(path)) : paths
}
