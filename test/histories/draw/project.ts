import { Random } from '#test/generator/random.ts'
import type { Change, Files, Policy, Step } from '../history.ts'
import { FEATURES, type FeatureName, getWeight, makeLoadable } from './features.ts'
import {
  AGENT,
  APP,
  type Draft,
  drawBlock,
  drawImagePolicy,
  drawResult,
  drawRule,
  drawTest,
  maybe,
} from './policies.ts'

const NAMES = Object.keys(FEATURES) as FeatureName[]
const POOL = NAMES.flatMap((name) => Array<FeatureName>(getWeight(name)).fill(name))

interface Theme {
  always: FeatureName[]
  often: FeatureName[]
}

/** Features that bear on each other. Most projects take most of theirs from one row. */
const THEMES: Theme[] = [
  // Whose word default deny takes.
  {
    always: ['default deny'],
    often: [
      'either or both of two keys',
      'many vendors',
      'a second signer',
      'a scan or a test',
      'a scan or a test',
      'failurePolicy',
      'a label',
    ],
  },
  // The same in a refresh.
  {
    always: ['default deny', 'the verified list', 'either or both of two keys'],
    often: ['failurePolicy', 'failurePolicy', 'failurePolicy', 'a label'],
  },
  // Exceptions that the API server applies.
  {
    always: ['default deny', 'the verified list'],
    often: [
      'timeouts',
      'an exception for a whole policy',
      'an exception for a whole policy',
      'an exception for some images',
      'an exception for some images',
      'an exception that expires',
      'an exception that expires',
    ],
  },
  // Webhooks that fail open.
  {
    always: ['the verified list'],
    often: [
      'a trial',
      'a trial',
      'failurePolicy',
      'failurePolicy',
      'no match conditions',
      'a scan or a test',
      'a scan or a test',
      'an exception for some images',
      'an exception that expires',
    ],
  },
  // The other kinds of policy.
  {
    always: ['the verified list', 'a ValidatingPolicy'],
    often: [
      'a rewrite',
      'a rewrite',
      'a condition on names',
      'a label',
      'failurePolicy',
      'a block',
    ],
  },
  // Rules that read an image's name.
  {
    always: ['a validation on names'],
    often: [
      'default deny',
      'default deny',
      'the verified list',
      'the verified list',
      'pinned workloads',
      'pinned workloads',
      'a ValidatingPolicy',
      'a condition on names',
      'a glob with a tag',
      'a second signer',
      'a block',
    ],
  },
  // Which tags get a digest.
  {
    always: ['an exception for some images'],
    often: [
      'a block',
      'a block',
      'a block',
      'an exception for a digest',
      'an exception for any digest',
      'a policy that does not pin',
      'a scan or a test',
      'default deny',
      'pinned workloads',
      'the verified list',
    ],
  },
  // Exceptions that read an image's name.
  {
    always: ['an exception with a condition on names'],
    often: [
      'an extractor',
      'a validation on names',
      'a ValidatingPolicy',
      'default deny',
      'pinned workloads',
      'many vendors',
    ],
  },
  // Which attestation is the newest.
  {
    always: ['a scan or a test'],
    often: [
      'copies',
      'copies',
      'copies',
      'the verified list',
      'the verified list',
      'a cache',
      'a rewrite',
      'platforms',
    ],
  },
  // Whether a signature is absent.
  {
    always: ['a block list'],
    often: ['a cache', 'a cache', 'copies', 'platforms', 'a policy that does not pin'],
  },
  // Who pins and seals.
  {
    always: ['a trial'],
    often: ['onMissing', 'default deny', 'pinned workloads', 'many vendors', 'a second signer'],
  },
  // What the webhooks select, so that an edit leaves them stale.
  {
    always: ['a namespace selector'],
    often: [
      'a second signer',
      'a scan or a test',
      'a ValidatingPolicy',
      'a namespaced policy',
      'a label',
      'a label',
      'no match conditions',
      'many vendors',
    ],
  },
  // Policies that are nearly alike, so that the engine may take one for another.
  {
    always: ['many vendors', 'a second signer'],
    often: ['default deny', 'default deny', 'a label', 'other rules', 'a namespace selector'],
  },
  // The same images, with another verdict in another namespace.
  {
    always: ['default deny', 'the verified list', 'a namespace selector'],
    often: ['a second signer', 'a label'],
  },
  // Which updates are evaluated.
  {
    always: ['a label', 'no match conditions'],
    often: ['a ValidatingPolicy', 'a scan or a test', 'an exception for a whole policy'],
  },
  // A template and its Pods spell an image differently.
  {
    always: ['a validation on names', 'pinned workloads'],
    often: ['a ValidatingPolicy', 'a ValidatingPolicy', 'an exception with a condition on names'],
  },
  // These apply to few requests, and would otherwise hardly ever meet.
  {
    always: [],
    often: [
      'an exception for a digest',
      'an exception for a digest',
      'an exception for a digest',
      'a namespace selector',
      'a namespace selector',
      'a namespaced policy',
      'a namespaced policy',
      'a policy that does not pin',
      'a policy that does not pin',
      'a second signer',
      'provenance',
      'provenance',
      'platforms',
      'many vendors',
      'audit mode',
      'a cache',
      'a label',
      'an extractor',
    ],
  },
]

/** These come on top of a project's other features, each row in this share of the projects. */
const EXTRAS: [share: number, ...names: FeatureName[]][] = [
  [0.13, "a condition on the object's name"],
  [0.07, "an exception for an object's name"],
  [0.04, 'a policy bundle', 'an exception for some images'],
  [0.08, 'a policy bundle', 'an exception for a whole policy'],
  [0.1, 'ImageReview'],
  [0.1, 'a glob with a tag'],
  [0.12, 'an exception for any digest'],
]

/** An edit of these changes what the config makes of an earlier bundle, and the last may refuse it. */
const BEARS_ON_BUNDLE: FeatureName[] = [
  'a policy bundle',
  'a policy bundle',
  'an exception for some images',
  'an exception for a whole policy',
  'ImageReview',
]

/** The guide to turning it off has steps of its own. */
const STAYS: FeatureName = 'the verified list'

/** A project is some features, each with a seed of its own. So an edit can draw one of them again, and leave the others. */
export class DrawnProject {
  readonly focus: string
  /** Every version so far. */
  readonly versions: Files[] = []
  readonly #seeds = new Map<FeatureName, number>()
  readonly #random: Random
  readonly #theme: Theme

  /** @param extras has numbers of its own, so that a project without extras does not depend on their table */
  constructor(random: Random, extras: Random) {
    this.#random = random
    this.focus = random.chance(0.12) ? AGENT : APP
    this.#theme = random.chance(0.85) ? random.pick(THEMES) : { always: [], often: POOL }
    if (random.chance(0.85)) this.#redraw('a signer')
    const count = this.#seeds.size + 3 + random.below(3)
    for (const name of this.#theme.always) this.#redraw(name)
    while (this.#seeds.size < count || !this.#hasPolicy()) this.#redraw(this.#drawName())
    for (const [share, ...names] of EXTRAS)
      if (extras.chance(share)) for (const name of names) this.#redraw(name)
    this.versions.push(this.#build())
  }

  get files(): Files {
    return this.versions.at(-1)!
  }

  /** Adds a feature, takes one away, or draws one again. The most common edit starts or ends a trial. */
  drawEdit(): Step {
    const random = this.#random
    const before = this.files
    for (let tries = 0; ; tries++) {
      const own = random.pick([...this.#seeds.keys()])
      const other = random.chance(0.35) ? 'a trial' : this.#drawName()
      const any = tries > 10 || random.chance(0.45) ? other : own
      const usual = random.chance(0.2) ? 'a renamed or split policy' : any
      const name =
        before.config.hasBundle && random.chance(0.6) ? random.pick(BEARS_ON_BUNDLE) : usual
      if (name === STAYS && this.#seeds.has(name)) continue
      const mayGo = this.#seeds.has(name) && name !== 'a policy bundle'
      if (mayGo && random.chance(0.5)) this.#seeds.delete(name)
      else this.#redraw(name)
      if (!this.#hasPolicy()) this.#redraw('a signer')
      const { config, documents } = this.#build()
      const put = documents.filter((each) => !before.documents.some((old) => isSame(old, each)))
      const remove = before.documents
        .map((each) => each.name)
        .filter((old) => !documents.some((each) => each.name === old))
      const edit = {
        ...(put.length > 0 && { put }),
        ...(remove.length > 0 && { remove }),
        ...(!isSame(config, before.config) && { config }),
      }
      if (Object.keys(edit).length === 0) continue
      this.versions.push({ config, documents })
      return { do: 'edit', ...edit }
    }
  }

  drawChange(): Change | undefined {
    const random = this.#random
    const draft = { ...this.files, focus: this.focus }
    const [scan, rule] = [
      drawImagePolicy('further', [drawResult(random)], draft, random),
      drawRule('further', random),
    ]
    const exceptions = this.versions.flatMap(({ documents }) =>
      documents.filter(({ kind }) => kind === 'exception'),
    )
    const of = random.pick([
      'trial',
      'strictness',
      this.files.config.list ? 'trial' : 'list',
      undefined,
      undefined,
    ] as const)
    if (of === 'list') {
      const isRefused = this.versions.some(({ config }) => config.list || config.onMissing)
      return isRefused ? undefined : { of, list: random.pick(['digests', 'tags']) }
    }
    if (of === 'strictness') {
      if (exceptions.length > 0 && random.chance(0.5))
        return { of, remove: random.pick(exceptions).name }
      return { of, add: random.pick([scan, rule, drawBlock('further', draft, random)]) }
    }
    const signer = drawImagePolicy(
      'further',
      [{ signedBy: [random.pick(['release', 'second', 'thief'] as const)] }],
      draft,
      random,
    )
    const trial = random.pick<Policy>([
      signer,
      signer,
      signer,
      scan,
      rule,
      { kind: 'default deny', name: 'further' },
      // Only a trial loads with such a condition.
      { ...signer, ifAny: drawTest(random) },
    ])
    const timeout = maybe(random, 0.3, { timeoutSeconds: random.pick([5, 25]) })
    return of && { of, add: { ...trial, ...timeout } }
  }

  #drawName(): FeatureName {
    return this.#random.pick(this.#random.chance(0.75) ? this.#theme.often : POOL)
  }

  #redraw(name: FeatureName): void {
    this.#seeds.set(name, this.#random.below(2 ** 31))
  }

  #hasPolicy(): boolean {
    return this.#build().documents.some(({ kind }) => kind !== 'exception')
  }

  #build(): Files {
    const draft: Draft = { config: {}, documents: [], focus: this.focus }
    for (const name of NAMES.filter((each) => this.#seeds.has(each)))
      FEATURES[name].draw(draft, new Random(this.#seeds.get(name)!))
    makeLoadable(draft)
    return { config: draft.config, documents: draft.documents }
  }
}

const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b)
