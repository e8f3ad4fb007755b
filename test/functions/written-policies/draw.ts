import type { Random } from '#test/generator/random.ts'
import { ATTESTATIONS, drawPolicy, KEYS, shuffle } from './grammar.ts'
import {
  decide,
  type Image,
  type Policy,
  RESULTS,
  type Signature,
  type Template,
  type Verdict,
} from './oracle.ts'
import { isUnproven } from './unproven.ts'

export interface Workload {
  kind: 'Pod' | 'Deployment' | 'CronJob' | 'Rollout'
  /** A Rollout without one refers to a Deployment. */
  template?: Template
  verdict: Verdict | 'unproven'
  /** Whether the policy asks an unreadable key about it. */
  asksUnreadable: boolean
}

/** The keys that cannot be read, and why. */
export type Outages = Readonly<Record<string, 'disabled' | 'down'>>

/** A policy, and workloads that it tells apart. */
export interface Case {
  policy: Policy
  outages: Outages
  workloads: Workload[]
}

/** The oracle is much quicker than the functions, so it tries this many templates for each policy. */
const TRIED_TEMPLATES = 24

/** Some images have nearly every signature, and some have hardly any. */
export function drawImage(random: Random, name: string): Image {
  const share = random.pick([0.15, 0.4, 0.6, 0.8, 0.9])
  const signatures = [undefined, ...ATTESTATIONS].flatMap((attestation) => {
    const layouts: Signature['layout'][] = attestation ? ['tag', 'dsse'] : ['tag', 'dsse', 'oci11']
    const usual = random.pick(['tag', ...layouts] as const)
    return shuffle(random, KEYS)
      .filter(() => random.chance(attestation ? share + 0.1 : share - 0.2))
      .map((key) => ({
        key,
        ...(attestation && { attestation }),
        result: attestation ? random.pick(RESULTS) : 'signed',
        layout: random.chance(0.8) ? usual : random.pick(layouts),
      }))
  })
  return { name, signatures }
}

function drawTemplate(random: Random, images: readonly Image[]): Template {
  const pick = (count: number) => Array.from({ length: count }, () => random.pick(images))
  return {
    containers: pick(random.pick([1, 1, 1, 1, 2, 2, 3])),
    initContainers: pick(random.pick([0, 0, 0, 1])),
  }
}

/**
 * For each verdict, the workload that gets furthest into the policy. Most others fail its first
 * comparison.
 */
function drawWorkloads(
  random: Random,
  images: readonly Image[],
  policy: Policy,
  unreadable: string[],
) {
  const best = new Map<Verdict, Workload & { score: number }>()
  for (let tries = 0; tries < TRIED_TEMPLATES; tries++) {
    const template = drawTemplate(random, images)
    const decided = decide(policy, template, unreadable)
    if (decided === undefined) continue
    const { verdict, asked } = decided
    const asksUnreadable = asked.some((key) => unreadable.includes(key))
    const size = template.containers.length + template.initContainers.length
    const score = asked.length / size + (asksUnreadable ? 1 : 0)
    if (score <= (best.get(verdict)?.score ?? -1)) continue
    const kind = random.pick(['Pod', 'Pod', 'Pod', 'Deployment', 'CronJob', 'Rollout'] as const)
    best.set(verdict, { kind, template, verdict, asksUnreadable, score })
  }
  return [...best.values()].map((each): Workload => {
    const isOpen = each.verdict === 'admitted' && isUnproven(policy, each.template!, unreadable)
    return isOpen ? { ...each, verdict: 'unproven' } : each
  })
}

/** A workload without a template has no image to deny. */
const BY_REFERENCE: Workload = { kind: 'Rollout', verdict: 'admitted', asksUnreadable: false }

/** Draws a policy that does not give all workloads the same verdict. */
export function drawCase(random: Random, images: readonly Image[]): Case {
  for (;;) {
    const policy = drawPolicy(random)
    const unreadable = shuffle(random, KEYS).slice(0, random.pick([0, 1, 1, 1, 1, 2]))
    const workloads = drawWorkloads(random, images, policy, unreadable)
    const admitsAny = workloads.some(({ verdict }) => verdict === 'admitted')
    if (workloads.length < 2 || (!admitsAny && random.chance(0.7))) continue
    if (random.chance(0.25)) workloads.push(BY_REFERENCE)
    const outages = unreadable.map((key) => [key, random.pick(['disabled', 'down'])])
    return { policy, outages: Object.fromEntries(outages), workloads: shuffle(random, workloads) }
  }
}
