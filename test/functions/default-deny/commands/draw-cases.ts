import type { JsonObject } from '#shared/json.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds, SEED } from '#test/runner/random.ts'
import { drawProject, drawScope, listOthers } from './draw-project.ts'
import type { Image, Supply } from './images.ts'
import type { Project } from './project.ts'
import { type Place, type Row, SITUATIONS, type Situation } from './situations.ts'

/** A Pod or a Deployment. `verdict` is that of default deny, if a situation states it. */
export interface Manifest {
  object: JsonObject
  images: readonly Image[]
  verdict?: Row[1]
}

export interface Case {
  name: string
  random: Random
  project: Project
  manifests: Manifest[]
}

/** Nearly half of the images are what a signer's policy is written for. */
function drawImage(random: Random, { images, named }: Supply): Image {
  return random.chance(0.45)
    ? named(random.pick(['shop/api', 'vendor/db', 'built/app'] as const))
    : random.pick(images)
}

function drawManifest(
  random: Random,
  images: readonly Image[],
  given: Partial<Place> = {},
): Manifest {
  const {
    namespace = random.pick(['shop', 'shop', 'tools']),
    isStrict = random.chance(0.6),
    isPod = random.chance(0.65),
  } = given
  const name = `app-${random.below(2 ** 30)}`
  const spec = toSpec(images.map(({ tagged, pinned }) => random.pick([tagged, pinned])))
  const labels = { app: name, ...(isStrict && { tier: 'strict' }) }
  const metadata = { name, namespace, labels }
  const template = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } }
  const object = isPod
    ? { apiVersion: 'v1', kind: 'Pod', metadata, spec }
    : { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: template }
  return { object, images }
}

function drawManifests(random: Random, supply: Supply, count: number): Manifest[] {
  const draw = () => drawImage(random, supply)
  return Array.from({ length: count }, () =>
    drawManifest(random, random.chance(0.3) ? [draw(), draw()] : [draw()]),
  )
}

function fromSituation(random: Random, supply: Supply, situation: Situation) {
  const { rows, isComplete, ...given } = situation
  const base: Project = {
    hasApiLogin: false,
    hasConditions: true,
    defaultDeny: { scope: 'all', pins: random.chance(0.25) },
    policies: [],
    exceptions: [],
    ...given,
  }
  const others = listOthers(random, supply)
    .filter(({ name }) => base.policies.every((each) => each.name !== name))
    .filter(() => !isComplete && random.chance(0.1))
    .map((each) => drawScope(random, each, base.defaultDeny.scope))
  const stated = rows.map(([image, verdict, place]) => ({
    ...drawManifest(random, [supply.named(image)], { namespace: 'shop', isStrict: true, ...place }),
    verdict,
  }))
  return {
    project: { ...base, policies: [...base.policies, ...others] },
    manifests: [...stated, ...drawManifests(random, supply, 1)],
  }
}

/** Gives a case for each situation, and then `cases` that are drawn entirely, or `few` in an ordinary run. */
export function drawCases(supply: Supply, cases: number, few: number): Case[] {
  const stated = Object.entries(SITUATIONS).map(([name, situation], at) => {
    const random = new Random(SEED + at)
    return { name, random, ...fromSituation(random, supply, situation) }
  })
  const drawn = listSeeds(cases, few).map((seed) => {
    const random = new Random(seed)
    const project = drawProject(random, supply)
    const manifests = drawManifests(random, supply, 8)
    return { name: `the project of seed ${seed}`, random, project, manifests }
  })
  return [...stated, ...drawn]
}
