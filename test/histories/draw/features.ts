// Everything in a project that bears on a verdict. A history has three to five of these.
import type { Random } from '#test/generator/random.ts'
import type { Check, Config, Document, Exception, ImagePolicy, Key, Policy } from '../history.ts'
import { getKey, isReviewable } from '../in-force.ts'
import { CACHE, ORIGIN } from '../names.ts'
import { listPolicies } from '../rules.ts'
import {
  type Draft,
  drawBlock,
  drawBuild,
  drawImagePolicy,
  drawKey,
  drawObjectNameTest,
  drawPatterns,
  drawRegistryTest,
  drawResult,
  drawRule,
  drawTest,
  maybe,
  STRANGER,
} from './policies.ts'

/** What applied to one request. */
export interface Met {
  config: Config
  /** Those that apply to the request and cover one of its images. */
  policies: readonly Policy[]
  /** Those that exempt one of its images from such a policy. */
  exceptions: readonly Exception[]
}

interface Feature {
  draw(draft: Draft, random: Random): void
  appliesTo(met: Met): unknown
  /** How many times as often as others it is drawn. */
  weight?: number
}

/**
 * Adds a check to the signer's policy, or to a policy of its own. Sometimes it replaces the signature,
 * whose denials would hide what the check does.
 */
function addCheck(name: string, draw: (random: Random) => Check): Feature['draw'] {
  return (draft, random) => {
    const check = draw(random)
    const signer = draft.documents.find((each) => each.kind === 'image policy')
    if (signer && random.chance(0.35)) signer.checks.splice(random.below(2), 0, check)
    else if (signer && random.chance(0.3)) signer.checks = [check]
    else draft.documents.push(drawImagePolicy(name, [check], draft, random))
  }
}

function add(draw: (draft: Draft, random: Random) => Document): Feature['draw'] {
  return (draft, random) => void draft.documents.push(draw(draft, random))
}

/** A block that is edited is no longer one, and conditions about Pods mean nothing to a Scale. */
const isEditable = (policy: Policy) => policy.kind !== 'block' && !('forbidsScaling' in policy)

/** Changes one of the policies, and now and then a second one. */
function change<Kind extends Policy>(
  isFit: (policy: Policy) => unknown,
  draw: (random: Random) => Partial<Kind>,
): Feature['draw'] {
  return (draft, random) => {
    const fit = listPolicies(draft).filter((each) => isEditable(each) && isFit(each))
    const count = random.pick([1, 1, 1, 2])
    for (let left = fit.length && count; left > 0; left--)
      Object.assign(random.pick(fit), draw(random))
  }
}

function set(draw: (random: Random) => Config): Feature['draw'] {
  return ({ config }, random) => void Object.assign(config, draw(random))
}

function except(
  name: string,
  draw: (focus: string, random: Random) => Partial<Exception>,
): Feature['draw'] {
  return (draft, random) => {
    const all = listPolicies(draft).filter((each) => each.kind !== 'rewrite' && isEditable(each))
    const own = draw(random.pick([draft.focus, draft.focus, draft.focus, STRANGER]), random)
    const fit = all.filter(({ kind }) => kind !== 'rule' || !own.images).map((each) => each.name)
    if (fit.length === 0) return
    draft.documents.push({
      kind: 'exception',
      name,
      policies: random.chance(0.45) ? fit : [random.pick(fit)],
      ...maybe(random, 0.6, { namespace: random.pick(['shop', 'shop', 'shop', 'lab'] as const) }),
      ...maybe(random, 0.25, { isCentral: true }),
      ...own,
    })
  }
}

const checksImages = ({ kind }: Policy) => kind === 'image policy' || kind === 'default deny'
const always = () => true

const hasPolicy = (test: (policy: Policy) => unknown) => (met: Met) => met.policies.some(test)
const hasImagePolicy = (test: (policy: ImagePolicy) => unknown) =>
  hasPolicy((each) => each.kind === 'image policy' && test(each))
const hasCheck = (test: (check: Check) => unknown) =>
  hasImagePolicy(({ checks }) => checks.some(test))
const hasKind = (wanted: Policy['kind']) => hasPolicy(({ kind }) => kind === wanted)
const hasException = (test: (exception: Exception) => unknown) => (met: Met) =>
  met.exceptions.some(test)
const hasSetting = (key: keyof Config) => (met: Met) => met.policies.length > 0 && key in met.config

/** They are drawn in this order, so that a later one can change what an earlier one has added. */
export const FEATURES = {
  'a signer': {
    weight: 0,
    draw: add((draft, random) => ({
      ...drawImagePolicy('signed', [{ signedBy: [drawKey(random)] }], draft, random),
      ...maybe(random, 0.02, { hasVariable: true }),
    })),
    appliesTo: hasCheck((check) => 'signedBy' in check),
  },
  'a second signer': {
    weight: 3,
    draw(draft, random) {
      const signer = draft.documents.find((each) => each.kind === 'image policy')
      const isTaken = (key: Key) => JSON.stringify(signer?.checks ?? []).includes(key)
      const second = drawImagePolicy(
        'signed-too',
        [{ signedBy: [isTaken('second') ? 'release' : 'second'] }],
        draft,
        random,
      )
      draft.documents.push({
        ...second,
        images: random.pick([second.images, signer?.images ?? ['*'], [`${STRANGER}:*`]]),
      })
    },
    appliesTo: hasPolicy(({ name }) => name === 'signed-too'),
  },
  'either or both of two keys': {
    weight: 2,
    draw(draft, random) {
      const both: Check[] = [{ signedBy: ['release'] }, { signedBy: ['second'] }]
      const checks = random.pick<Check[]>([both, both, [{ signedBy: ['release', 'second'] }]])
      const signer = draft.documents.find((each) => each.kind === 'image policy')
      if (signer && random.chance(0.7)) signer.checks = checks
      else draft.documents.push(drawImagePolicy('countersigned', checks, draft, random))
    },
    appliesTo: hasImagePolicy(
      ({ checks }) =>
        checks.flatMap((each) => ('signedBy' in each ? each.signedBy : [])).length > 1,
    ),
  },
  provenance: {
    draw: add((draft, random) => ({
      ...drawImagePolicy('built', [{ passed: 'provenance' }], draft, random),
      ...maybe(random, 0.7, { namesSigner: true }),
    })),
    appliesTo: hasCheck((check) => 'passed' in check && check.passed === 'provenance'),
  },
  'a scan or a test': {
    weight: 3,
    draw: addCheck('scanned', drawResult),
    appliesTo: hasCheck((check) => 'passed' in check && check.passed !== 'provenance'),
  },
  'a block list': {
    weight: 2,
    draw: addCheck('not-stolen', (random) =>
      random.chance(0.8) ? { notSignedBy: 'thief' } : { maybeSignedBy: 'thief' },
    ),
    appliesTo: hasCheck((check) => 'notSignedBy' in check || 'maybeSignedBy' in check),
  },
  'a block': {
    weight: 2,
    draw: add((draft, random) => drawBlock('block', draft, random)),
    appliesTo: hasKind('block'),
  },
  'default deny': {
    weight: 6,
    draw: add((_, random) => ({
      kind: 'default deny',
      name: 'default-deny',
      ...maybe(random, 0.15, { pins: true }),
    })),
    appliesTo: hasKind('default deny'),
  },
  'a ValidatingPolicy': {
    weight: 2,
    draw({ documents }, random) {
      const names = ['rule', 'other-rule', 'third-rule'].slice(0, 1 + random.below(3))
      for (const name of names)
        documents.push({ ...drawRule(name, random), ...maybe(random, 0.3, { isCostly: true }) })
      if (random.chance(0.3)) documents.push({ kind: 'rule', name: 'freeze', forbidsScaling: true })
    },
    appliesTo: hasKind('rule'),
  },
  'a rewrite': {
    weight: 2,
    draw(draft, random) {
      const name = 'use-cache'
      draft.documents.push({
        kind: 'rewrite',
        name,
        ...maybe(random, 0.15, { allowsUnverified: true }),
        ...maybe(random, 0.3, { leavesOut: 'workloads' }),
        ...maybe(random, 0.45, { failsOpen: true }),
      })
      coverCopies(draft, random)
    },
    appliesTo: hasKind('rewrite'),
  },
  copies: {
    weight: 2,
    draw(draft, random) {
      draft.config.hasCopies = true
      coverCopies(draft, random)
    },
    appliesTo: hasSetting('hasCopies'),
  },
  'a glob with a tag': {
    weight: 2,
    draw({ documents, focus }, random) {
      const policies = documents.filter((each) => each.kind === 'image policy')
      // The tag `1.0` has no `e`, and every digest has one.
      const tag = random.pick(['1.0', '1.*', 'latest', '*e*'])
      if (policies.length > 0)
        random.pick(policies).images = [`${random.pick([focus, focus, '*'])}:${tag}`]
    },
    appliesTo: hasImagePolicy(({ images }) => images.some((glob) => /:(?!\*$)/.test(glob))),
  },
  'a validation on names': {
    weight: 3,
    draw: change<ImagePolicy>(
      ({ kind }) => kind === 'image policy',
      (random) => ({ [random.pick(['every', 'checksOnly'])]: drawTest(random) }),
    ),
    appliesTo: hasImagePolicy(({ every, checksOnly }) => every ?? checksOnly),
  },
  platforms: {
    draw: change<ImagePolicy>(
      ({ kind }) => kind === 'image policy',
      (random) =>
        random.pick<Partial<ImagePolicy>>([
          { eachPlatform: true },
          { forbidsRoot: true },
          { eachPlatform: true, forbidsRoot: true },
        ]),
    ),
    appliesTo: hasImagePolicy(({ eachPlatform, forbidsRoot }) => eachPlatform ?? forbidsRoot),
  },
  'a policy that does not pin': {
    draw: change<ImagePolicy>(
      ({ kind }) => kind === 'image policy',
      (random) => ({ digests: random.pick(['not needed', 'not needed', 'by the author']) }),
    ),
    appliesTo: hasImagePolicy(({ digests }) => digests),
  },
  'a trial': {
    weight: 2,
    draw: change(
      ({ kind }) => kind !== 'rewrite',
      () => ({ isOnTrial: true }),
    ),
    appliesTo: hasPolicy(({ isOnTrial }) => isOnTrial),
  },
  failurePolicy: {
    weight: 3,
    draw: change(always, () => ({ failsOpen: true })),
    appliesTo: hasPolicy(({ failsOpen }) => failsOpen),
  },
  timeouts: {
    weight: 2,
    draw(draft, random) {
      if (random.chance(0.2)) draft.config.timeoutSeconds = random.pick([5, 15])
      else change(always, () => ({ timeoutSeconds: random.pick([5, 12, 25]) }))(draft, random)
    },
    appliesTo: (met) =>
      hasSetting('timeoutSeconds')(met) || hasPolicy(({ timeoutSeconds }) => timeoutSeconds)(met),
  },
  'a namespace selector': {
    draw(draft, random) {
      change(always, () => ({ inShop: random.pick(['by name', 'by label']) }))(draft, random)
      Object.assign(
        draft.config,
        maybe(random, 0.5, { hasApiLogin: true }),
        maybe(random, 0.15, { excludes: 'lab' }),
      )
    },
    appliesTo: hasPolicy(({ inShop }) => inShop?.startsWith('by')),
  },
  'a namespaced policy': {
    draw: change(
      ({ kind, inShop }) => kind !== 'default deny' && !inShop,
      () => ({ inShop: 'namespaced' }),
    ),
    appliesTo: hasPolicy(({ inShop }) => inShop === 'namespaced'),
  },
  'a label': {
    draw(draft, random) {
      const ways = [
        'by selector',
        'by selector',
        'by condition',
        'by a careless condition',
      ] as const
      change(always, () => ({ ifStrict: random.pick(ways) }))(draft, random)
      // A careless condition would refuse the dry run of `sync`, which has no other label than `app`.
      if (!JSON.stringify(draft).includes('careless') && random.chance(0.5))
        draft.config.selectsApps = true
    },
    appliesTo: hasPolicy(({ ifStrict }) => ifStrict),
  },
  'a condition on names': {
    weight: 2,
    draw(draft, random) {
      const hasRule = draft.documents.some(({ kind }) => kind === 'rule')
      const ofRule = hasRule && random.chance(0.8)
      change(ofRule ? ({ kind }) => kind === 'rule' : checksImages, () => ({
        ifAny: (ofRule ? drawTest : drawRegistryTest)(random),
      }))(draft, random)
    },
    appliesTo: hasPolicy(({ ifAny }) => ifAny),
  },
  "a condition on the object's name": {
    weight: 0,
    // A MutatingPolicy runs before a generated name exists. So does the pinning of an image policy,
    // which has to work all the same. Mostly all of those get the test, or one would pin for the others.
    draw(draft, random) {
      const ifNamed = drawObjectNameTest(random)
      if (random.chance(0.7))
        for (const each of listPolicies(draft).filter(checksImages)) each.ifNamed = ifNamed
      else
        change(
          ({ kind }) => kind !== 'rewrite',
          () => ({ ifNamed }),
        )(draft, random)
    },
    appliesTo: hasPolicy(({ ifNamed }) => ifNamed),
  },
  'an extractor': {
    draw: change<ImagePolicy>(
      ({ kind }) => kind === 'image policy',
      (random) => ({ extracts: drawRegistryTest(random) }),
    ),
    appliesTo: hasImagePolicy(({ extracts }) => extracts),
  },
  'other rules': {
    draw: change(checksImages, (random) => ({
      leavesOut: random.pick(['debug', 'workloads', 'rules for workloads']),
    })),
    appliesTo: hasPolicy(({ leavesOut }) => leavesOut),
  },
  'an exception for a whole policy': {
    weight: 2,
    draw: except('skip', (_, random) => maybe(random, 0.3, { ifStrict: true })),
    appliesTo: hasException(({ images }) => !images),
  },
  'an exception for some images': {
    weight: 4,
    draw: except('names', (repository, random) => ({
      images: random.chance(0.05) ? [] : drawPatterns(repository, random),
    })),
    appliesTo: hasException(({ images }) => images?.some((each) => !each.includes('@'))),
  },
  'an exception for a digest': {
    weight: 2,
    draw: except('digest', (repository, random) => ({
      images: [`${repository}${random.pick(['', '', ':1.0'])}@${drawBuild(random)}`],
    })),
    appliesTo: hasException(({ images }) => images?.some((each) => each.includes('@'))),
  },
  'an exception for any digest': {
    draw: except('any-digest', (repository) => ({ images: [`${repository}@sha256:*`] })),
    appliesTo: hasException(({ images }) => images?.[0]?.endsWith('@sha256:*')),
  },
  'an exception with a condition on names': {
    weight: 2,
    draw: except('by-name', (repository, random) => ({
      ifEvery: drawTest(random),
      ...maybe(random, 0.6, { images: drawPatterns(repository, random) }),
    })),
    appliesTo: hasException(({ ifEvery }) => ifEvery),
  },
  "an exception for an object's name": {
    weight: 0,
    draw: except('by-object', (repository, random) => ({
      ifNamed: drawObjectNameTest(random),
      ...maybe(random, 0.5, { images: drawPatterns(repository, random) }),
    })),
    appliesTo: hasException(({ ifNamed }) => ifNamed),
  },
  'an exception that expires': {
    weight: 2,
    draw(draft, random) {
      except('for-now', (repository) => ({
        endsAfterHours: random.pick([2.5, 6.5, 6.5, 15, 100]),
        ...maybe(random, 0.85, { images: drawPatterns(repository, random) }),
      }))(draft, random)
      Object.assign(
        draft.config,
        maybe(random, 0.15, { exceptionsFrom: random.pick(['shop', 'lab'] as const) }),
      )
    },
    appliesTo: hasException(({ endsAfterHours }) => endsAfterHours),
  },
  'a renamed or split policy': {
    weight: 0,
    // Until the sync, the webhooks name a policy that is gone, or that has only a part of its images.
    draw({ documents }, random) {
      const fit = listPolicies({ config: {}, documents }).filter(isEditable)
      if (fit.length === 0) return
      const policy = random.pick(fit)
      const successor = { ...structuredClone(policy), name: `${policy.name}-${random.below(9)}` }
      for (const each of documents)
        if (each.kind === 'exception' && each.policies.includes(policy.name))
          each.policies = [...each.policies, successor.name]
      if (policy.kind === 'image policy' && random.chance(0.6))
        policy.images = ['old.example.com/*']
      else documents.splice(documents.indexOf(policy), 1)
      documents.push(successor)
    },
    appliesTo: hasPolicy(({ name }) => /-\d$/.test(name)),
  },
  'a policy bundle': {
    weight: 0,
    draw: set((random) => ({
      hasBundle: true,
      ...maybe(random, 0.5, { exceptionsFrom: random.pick(['shop', 'lab', 'lab'] as const) }),
    })),
    appliesTo: hasSetting('hasBundle'),
  },
  'pinned workloads': {
    weight: 2,
    draw: set(() => ({ pin: 'workloads' })),
    appliesTo: hasSetting('pin'),
  },
  'the verified list': {
    weight: 8,
    draw: set((random) => ({
      list: random.pick(['digests', 'tags']),
      ...maybe(random, 0.3, { validHours: 4 }),
    })),
    appliesTo: hasSetting('list'),
  },
  'the digest map': {
    weight: 0,
    draw: () => undefined,
    appliesTo: (met) => hasSetting('list')(met) && met.config.list === 'tags',
  },
  onMissing: {
    // The config refuses it beside the verified list.
    draw: ({ config }, random) =>
      void Object.assign(
        config,
        !config.list && { onMissing: 'deny' },
        maybe(random, 0.4, { sealsWithKms: true }),
      ),
    appliesTo: hasSetting('onMissing'),
  },
  'audit mode': {
    draw: set(() => ({ mode: 'audit' })),
    appliesTo: hasSetting('mode'),
  },
  'no match conditions': {
    weight: 3,
    draw: set(() => ({ isPlain: true })),
    appliesTo: hasSetting('isPlain'),
  },
  'a cache': {
    draw: set((random) => ({
      cache: random.pick(['fetches on the first pull', 'changes content types']),
    })),
    appliesTo: hasSetting('cache'),
  },
  'many vendors': {
    weight: 2,
    draw({ config, documents }, random) {
      config.vendors = random.chance(0.1) ? 45 : 6
      // One of them is in use, beside the team's own images.
      const checks = [{ signedBy: [drawKey(random)] }]
      if (random.chance(0.6))
        documents.push({ kind: 'image policy', name: 'vendor', images: [`${STRANGER}:*`], checks })
    },
    appliesTo: hasSetting('vendors'),
  },
  ImageReview: {
    weight: 0,
    draw(draft, random) {
      const fit = listPolicies(draft).filter((each) => isReviewable(each, draft))
      if (fit.length === 0) return
      for (const each of fit) each.isForReviews = true
      const listed = fit.filter((_, at) => at === 0 || random.chance(0.8))
      draft.config.reviews = listed.map(getKey)
      // A project is refused that asks reviews for more than they can decide.
      const hasOthers = fit.length < listPolicies(draft).length || draft.config.vendors
      if (random.chance(hasOthers ? 0.1 : 0.7)) draft.config.reviews = 'all'
    },
    appliesTo: hasSetting('reviews'),
  },
} satisfies Record<string, Feature>

export type FeatureName = keyof typeof FEATURES

/** Most policies get both names, as the guides say, and the others one of them. */
function coverCopies({ documents }: Draft, random: Random): void {
  for (const each of documents.filter((document) => document.kind === 'image policy'))
    each.images = random.chance(0.45)
      ? each.images.map((glob) => random.pick([glob, glob.replace(ORIGIN, CACHE)]))
      : [...new Set(each.images.flatMap((glob) => [glob, glob.replace(ORIGIN, CACHE)]))]
}

/** Gives up what the loader would refuse, as the project's author would. */
export function makeLoadable({ config, documents }: Draft): void {
  const policies = documents.filter((each) => each.kind === 'image policy')
  const needsLabels =
    documents.some((each) => 'inShop' in each && each.inShop === 'by label') &&
    documents.some(({ kind }) => kind === 'default deny' || kind === 'rewrite')
  if (needsLabels) config.hasApiLogin = true
  // The player writes a first check of an attestation as `!(…)`, so the count of signers may have to be exact.
  const needsAbsence = ({ checks }: ImagePolicy) =>
    checks.some(
      (check) =>
        'notSignedBy' in check ||
        ('passed' in checks[0]! && 'signedBy' in check && check.signedBy.length > 1),
    )
  if (policies.some(needsAbsence)) delete config.onMissing
}

export const getWeight = (name: FeatureName) => (FEATURES[name] as Feature).weight ?? 1
