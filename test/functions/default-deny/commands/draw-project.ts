import type { Random } from '#test/generator/random.ts'
import {
  BUILT,
  blocksDigest,
  blocksKey,
  CLEAN_SCAN,
  looksAt,
  NOT_EXPIRED,
  RECENT_SCAN,
  signed,
  signedByNow,
  signedOneDay,
} from './checks.ts'
import { FOLDERS, type Supply } from './images.ts'
import {
  DEFAULT_DENY,
  type Exception,
  type Policy,
  type Project,
  type Quirk,
  type Scope,
} from './project.ts'

type Draft = Omit<Policy, 'scope' | 'isRequired'> & Partial<Policy>

const RELEASE = signed('release')

const SHOP: readonly Pick<Policy, 'checks' | 'isAnnotated'>[] = [
  { checks: [RELEASE] },
  { checks: [looksAt('other'), RELEASE] },
  { checks: [blocksKey('other'), RELEASE] },
  { checks: [RELEASE, CLEAN_SCAN] },
  { checks: [CLEAN_SCAN, RELEASE] },
  { checks: [BUILT, RELEASE], isAnnotated: true },
  { checks: [RELEASE, NOT_EXPIRED] },
  { checks: [signedByNow('release')] },
]

/** Selectors come up more often, because most rules are about them. */
const SCOPES: readonly Scope[] = [
  ...(['zone', 'zone', 'zone', 'shop by name'] as const),
  ...(['strict by selector', 'strict by selector', 'strict by condition'] as const),
  ...(['pods', 'by now', 'one day'] as const),
]

const QUIRKS: readonly Quirk[] = ['timeout', 'timeout', 'exact', 'condition', 'selector']

function drawSigners(random: Random): Draft[] {
  const drafts: Draft[] = [
    { name: 'shop', folder: 'shop', ...random.pick(SHOP) },
    { name: 'vendor', folder: 'vendor', checks: [signed('audit')] },
    {
      name: 'built',
      folder: 'built',
      checks: random.pick([[BUILT], [BUILT, CLEAN_SCAN]]),
      isAnnotated: random.chance(0.65),
    },
  ]
  return drafts
    .filter(() => random.chance(0.85))
    .map((each) => ({ ...each, isOnTrial: random.chance(0.1) }))
}

/** The image policies that a team may add, and that are no signer's. */
export function listOthers(random: Random, { named }: Supply): Draft[] {
  const folder = () => random.pick([undefined, undefined, 'shop', 'stranger'] as const)
  return [
    { name: 'scanned', folder: folder(), checks: [CLEAN_SCAN] },
    { name: 'recent', folder: folder(), checks: [RECENT_SCAN] },
    { name: 'has-provenance', folder: 'stranger', checks: [BUILT] },
    { name: 'blocked-key', checks: [blocksKey('other')], isRequired: false },
    { name: 'blocked-digest', checks: [blocksDigest(named('shop/old'))], isRequired: false },
    { name: 'grace', folder: folder(), checks: [signedOneDay('other')], isRequired: false },
    { name: 'lenient', folder: random.pick(FOLDERS), checks: [looksAt('other')] },
    { name: 'trial', folder: 'stranger', checks: [signed('other')], isOnTrial: true },
    { name: 'tenant', folder: 'stranger', checks: [signed('other')], isNamespaced: true },
  ]
}

/** Gives a policy its scope, which is often that of default deny. */
export function drawScope(random: Random, draft: Draft, usual: Scope): Policy {
  const scope = random.chance(0.3) ? random.pick(SCOPES) : random.pick([usual, 'all'] as const)
  return { isRequired: true, ...draft, scope: draft.isNamespaced ? 'all' : scope }
}

/** Draws anew which policies have a webhook of their own. No policy changes its meaning. */
function regroup(random: Random, project: Project, chance: number): Project {
  const draw = (...more: Quirk[]) =>
    random.chance(chance) ? random.pick([...QUIRKS, ...more]) : undefined
  return {
    ...project,
    defaultDeny: { ...project.defaultDeny, quirk: random.chance(0.5) ? draw() : undefined },
    policies: project.policies.map((each) => ({ ...each, quirk: draw('fails open') })),
  }
}

function drawExceptions(random: Random, policies: readonly Policy[]): Exception[] {
  const names = policies.filter(({ isNamespaced }) => !isNamespaced).map(({ name }) => name)
  return ['a', 'b', 'c']
    .map((name) => ({
      name,
      policies: [
        ...(random.chance(0.3) ? [DEFAULT_DENY] : []),
        ...names.filter(() => random.chance(0.35)),
      ],
      folders: random.chance(0.7)
        ? [...new Set([random.pick(FOLDERS), random.pick(FOLDERS)])]
        : undefined,
      namespace: random.pick([undefined, 'shop', 'tools']),
      isExpired: random.chance(0.15),
    }))
    .filter(({ policies }) => policies.length > 0)
}

const isInZone = ({ scope }: Policy) => scope === 'zone'

export function drawProject(random: Random, supply: Supply): Project {
  const scope = random.chance(0.3) ? random.pick(['zone', 'shop by name'] as const) : 'all'
  const policies = [
    ...drawSigners(random),
    ...listOthers(random, supply).filter(() => random.chance(0.25)),
  ].map((each) => drawScope(random, each, scope))
  const project: Project = {
    // Without the login, a signer that selects by a label loads only if default deny does the same.
    hasApiLogin: random.chance(0.4) || (scope !== 'zone' && policies.some(isInZone)),
    hasConditions: random.chance(0.7),
    defaultDeny: { scope, pins: random.chance(0.25) },
    policies,
    exceptions: drawExceptions(random, policies),
  }
  return regroup(random, project, 0.25)
}
