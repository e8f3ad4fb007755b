// Single policies and their parts, all aimed at the same few repositories.
import type { Random } from '#test/generator/random.ts'
import type {
  Build,
  Check,
  Claim,
  Files,
  ImagePolicy,
  NameTest,
  ObjectNameTest,
  Policy,
} from '../history.ts'

export const APP = 'shop.example.com/app'
export const TOOL = 'shop.example.com/tool'
export const AGENT = 'docker.io/library/agent'
export const STRANGER = 'stranger.example.com/shell'

/** The files so far, and the repository at which every feature aims. */
export interface Draft extends Files {
  focus: string
}

/** The member with this value, in that share of the draws. */
export function maybe<const Members extends object>(
  random: Random,
  chance: number,
  members: Members,
) {
  return (random.chance(chance) ? members : {}) as Partial<Members>
}

export const drawBuild = (random: Random): Build => random.pick(['b1', 'b1', 'b2'])

function drawGlobs({ focus }: Draft, random: Random): string[] {
  const registry = `${focus.split('/')[0]}/*`
  const own = random.pick([`${focus}:*`, `${focus}:*`, registry, registry, '*'])
  // No image matches the other glob, so a policy has to be found by each of its globs.
  return random.pick([[own], [own], [own, 'old.example.com/*'], ['old.example.com/app:*', own]])
}

export const drawKey = (random: Random) => random.pick(['release', 'release', 'second'] as const)

export function drawTest(random: Random): NameTest {
  const has = random.pick(['latest', 'latest', 'version', 'version', 'digest', 'b1'] as const)
  return {
    has,
    ...maybe(random, 0.4, { isNegated: true }),
    ...maybe(random, has === 'latest' || has === 'version' ? 0.2 : 0, { ignoresDigest: true }),
  }
}

/** A policy that denies may choose its requests and its images by no more than their repositories. */
export const drawRegistryTest = (random: Random): NameTest => ({
  has: 'shop',
  ...maybe(random, 0.25, { isNegated: true }),
})

/** The workloads are `w1`, `w2` and so on, and a generated name goes on with `-`. */
export function drawObjectNameTest(random: Random): ObjectNameTest {
  const startsWith = random.pick(['w', 'w', 'w', 'w1', 'w2', 'w1-'])
  return {
    startsWith,
    ...maybe(random, /\d$/.test(startsWith) ? 0.25 : 0, { isWhole: true }),
    ...maybe(random, startsWith === 'w' ? 0 : 0.4, { isNegated: true }),
    ...maybe(random, 0.45, { reads: random.pick(['request.name', 'without .?'] as const) }),
  }
}

export function drawImagePolicy(
  name: string,
  checks: Check[],
  draft: Draft,
  random: Random,
): ImagePolicy {
  return { kind: 'image policy', name, images: drawGlobs(draft, random), checks }
}

export function drawResult(random: Random): Check {
  const passed = random.pick<Claim>([
    'scan',
    'scan',
    'review',
    'result',
    'test',
    'test',
    'test',
    'test',
  ])
  return { passed, ...(passed !== 'test' && maybe(random, 0.6, { maxDays: 7 })) }
}

export function drawBlock(name: string, { focus }: Draft, random: Random): Policy {
  return {
    kind: 'block',
    name,
    build: drawBuild(random),
    repositories: random.pick([[focus], [focus], []]),
  }
}

export function drawRule(name: string, random: Random): Policy {
  const every = random.pick<NameTest | undefined>([
    undefined,
    { has: 'latest', isNegated: true, ...maybe(random, 0.2, { ignoresDigest: true }) },
    { has: 'version', ...maybe(random, 0.2, { ignoresDigest: true }) },
    { has: 'digest' },
    { has: drawBuild(random), isNegated: true },
  ])
  return {
    kind: 'rule',
    name,
    ...(every && { every, ...maybe(random, 0.6, { readsDebug: true }) }),
    ...maybe(random, 0.25, { needsFunctions: true }),
  }
}

export function drawPatterns(repository: string, random: Random): string[] {
  const pattern = random.pick([
    `${repository}:*`,
    `${repository.split('/')[0]}/*`,
    `${repository}:1.0`,
    `${repository}:1.0`,
  ])
  return random.chance(0.25) ? [pattern, `${TOOL}:*`] : [pattern]
}
