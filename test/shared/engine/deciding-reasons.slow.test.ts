import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  admit,
  createWorld,
  type KeyName,
  podWith,
  policyText,
  type World,
} from '#test/fakes/world.ts'

const SIGNERS = {
  old: ['release'],
  new: ['other'],
  both: ['release', 'other'],
  revoked: ['release', 'audit'],
  unsigned: [],
} satisfies Record<string, KeyName[]>

let world: World
beforeAll(async () => {
  world = await createWorld()
  for (const [name, by] of Object.entries(SIGNERS)) await world.push(name, by)
})
afterAll(() => world.close())

const count = (...keys: KeyName[]) =>
  `verifyImageSignatures(i, [${keys.map((key) => `attestors.${key}`).join(', ')}])`
const EITHER = `${count('release', 'other')} > 0`
const all = (condition: string) => `images.containers.all(i, ${condition})`

test.each<{
  name: string
  expressions: string[]
  images: (keyof typeof SIGNERS)[]
  blamed: string[]
}>([
  {
    name: 'either of two keys',
    expressions: [all(EITHER)],
    images: ['old', 'new', 'unsigned'],
    blamed: ['unsigned release', 'unsigned other'],
  },
  {
    name: 'either key, asked one by one',
    expressions: [all(`${count('release')} > 0 || ${count('other')} > 0`)],
    images: ['new', 'unsigned'],
    blamed: ['unsigned release', 'unsigned other'],
  },
  {
    name: 'either key, for the images of the object',
    expressions: [`object.spec.containers.map(c, c.image).all(i, ${EITHER})`],
    images: ['old', 'unsigned', 'new'],
    blamed: ['unsigned release', 'unsigned other'],
  },
  {
    name: 'two of three keys',
    expressions: [all(`${count('release', 'audit', 'other')} >= 2`)],
    images: ['both', 'old'],
    blamed: ['old audit', 'old other'],
  },
  {
    name: 'both keys, of which two images lack one each',
    expressions: [all(`${count('release', 'other')} == 2`)],
    images: ['old', 'both', 'new'],
    blamed: ['old other', 'new release'],
  },
  {
    name: 'no signature of a revoked key',
    expressions: [all(EITHER), all(`${count('audit')} == 0`)],
    images: ['old', 'revoked'],
    blamed: [],
  },
  {
    name: 'a label, of images that are signed well enough',
    expressions: [all(EITHER), 'has(object.metadata.labels)'],
    images: ['old', 'new'],
    blamed: [],
  },
])('a policy that wants $name explains only what decided', async (row) => {
  const validations = row.expressions.map((each) => `    - expression: "${each}"`).join('\n')
  const attestors: KeyName[] = ['release', 'audit', 'other']
  const engine = await world.engine([policyText(world.keys, { attestors, validations })])
  const images = row.images.map((name) => `${world.registry.host}/${name}:1.0`)
  const nameOf = (image = '') => /\/(\w+):1\.0/.exec(image)?.[1]
  // Audit mode and `pin: pods` leave the tags in the object, and judge their digests.
  for (const call of [{}, { pin: 'nothing' }] as const) {
    const { mutated, validated } = await admit(engine, podWith(images), {
      mutate: call,
      validate: call,
    })
    const logged = [mutated, validated].map(({ record }) =>
      (record!.reasons as { image: string; attestor: string }[]).map(
        ({ image, attestor }) => `${nameOf(image)} ${attestor}`,
      ),
    )
    let image: string | undefined
    const told = (validated.status?.message ?? '').split('; ').flatMap((text) => {
      const [, named, attestors] = /(?:image (\S+): )?attestor ([\w ]+): no /.exec(text) ?? []
      image = named ?? image
      return attestors?.split(' and ').map((attestor) => `${nameOf(image)} ${attestor}`) ?? []
    })
    expect(validated.allowed).toBe(false)
    expect([told, ...logged]).toEqual([row.blamed, row.blamed, row.blamed])
  }
})
