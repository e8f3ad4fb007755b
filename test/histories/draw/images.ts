import type { Random } from '#test/generator/random.ts'
import type { Build, Check, Claim, Files, RegistryStep } from '../history.ts'
import { CACHE, ORIGIN } from '../names.ts'
import { listPolicies } from '../rules.ts'
import { AGENT, maybe, STRANGER, TOOL } from './policies.ts'

const SPELLINGS: Record<string, string[]> = {
  [AGENT]: ['agent', 'agent', 'index.docker.io/library/agent'],
}

const getAttestor = (claim: Claim) => (claim === 'provenance' ? 'builder' : 'scanner')

/** The images of one history. Most of them have all that its policies want, and the others lack one thing. */
export class DrawnImages {
  readonly #random: Random
  readonly #focus: string
  readonly #other: string
  readonly #builds: Build[]
  readonly #checks: Check[]
  readonly hasConfigRule: boolean
  readonly #hasCache: boolean
  readonly #hasCopies: boolean
  /** Exceptions and block lists show what they do only on images that fail. */
  readonly #wantsFailures: boolean

  constructor(random: Random, focus: string, versions: readonly Files[]) {
    const policies = versions.flatMap(listPolicies)
    const ofImages = policies.filter((each) => each.kind === 'image policy')
    const checks = ofImages.flatMap((each) => each.checks)
    this.#random = random
    this.#focus = focus
    this.#other = random.pick([STRANGER, STRANGER, TOOL])
    this.hasConfigRule = ofImages.some((each) => each.forbidsRoot)
    const hasIndex = this.hasConfigRule || ofImages.some((each) => each.eachPlatform)
    this.#builds = hasIndex ? ['index', 'b1', 'b2'] : ['b1', 'b2']
    this.#checks = [
      ...new Map(checks.map((each) => [JSON.stringify({ ...each, maxDays: 0 }), each])).values(),
    ]
    this.#hasCopies = versions.some(({ config }) => config.hasCopies) && focus !== AGENT
    this.#wantsFailures =
      checks.some((check) => 'notSignedBy' in check) ||
      versions.some(({ documents }) => documents.some(({ kind }) => kind === 'exception'))
    this.#hasCache = this.#hasCopies || policies.some(({ kind }) => kind === 'rewrite')
  }

  get hosts(): string[] {
    const hosts = [this.#focus, this.#focus, this.#other, ...(this.#hasCache ? [CACHE] : [])]
    return hosts.map((each) => each.split('/')[0]!)
  }

  /** Fills the registries. */
  drawFirstPushes(): RegistryStep[] {
    const random = this.#random
    return [this.#focus, this.#other].flatMap((repository) => {
      const evidence = this.#builds.flatMap((build, at) => {
        const ofFirst = this.#wantsFailures ? 0.55 : 0.75
        const isGood = random.chance(repository === STRANGER ? 0.3 : at === 0 ? ofFirst : 0.35)
        const lacking = isGood
          ? undefined
          : random.pick([undefined, ...this.#checks, ...this.#checks])
        const checks = isGood || lacking ? this.#checks : []
        return checks.flatMap((check) =>
          this.#drawEvidence(`${repository}@${build}`, check, check !== lacking),
        )
      })
      const tags = ['1.0', 'latest'].map((tag, at): RegistryStep => {
        const build = at === 0 && random.chance(0.8) ? this.#builds[0]! : random.pick(this.#builds)
        return { do: 'tag', image: `${repository}:${tag}`, build }
      })
      const copies = tags.flatMap(({ image }) => this.#drawCopy(image))
      // Then a copy and its origin each have a past of their own.
      const later =
        this.#hasCopies && copies.length > 0
          ? Array.from({ length: 1 + random.below(5) }, () => this.#drawNews())
          : []
      return [...evidence, ...tags, ...copies, ...later.flat()]
    })
  }

  /** A tag moves or goes, or what is known of a build changes. */
  drawPush(): RegistryStep[] {
    const random = this.#random
    if (this.#checks.length === 0 || random.chance(0.4)) {
      const image = `${this.#focus}:${random.pick(['1.0', '1.0', 'latest'])}`
      return [
        { do: 'tag', image, ...maybe(random, 0.85, { build: random.pick(this.#builds) }) },
        ...this.#drawCopy(image),
      ]
    }
    return this.#drawNews()
  }

  /** A build loses what a policy wants, and its team puts that right. */
  drawBreakAndRepair(): RegistryStep[] {
    const image = `${this.#focus}@${this.#builds[0]}`
    return this.#checks.flatMap((check): RegistryStep[] => {
      if ('signedBy' in check) {
        const about = { image, by: this.#random.pick(check.signedBy) }
        return [
          { do: 'unsign', ...about },
          { do: 'sign', ...about },
        ]
      }
      if (!('passed' in check)) return []
      const good = {
        do: 'attest',
        image,
        claim: check.passed,
        by: getAttestor(check.passed),
      } as const
      return [{ ...good, hasFailed: true }, good]
    })
  }

  /** The build that most workloads run loses one thing that a policy wants, for good. */
  drawBreak(): RegistryStep[] {
    const steps = this.drawBreakAndRepair().filter((_, at) => at % 2 === 0)
    return steps.length > 0 ? [this.#random.pick(steps)] : []
  }

  /** A pipeline moves a tag, and does not wait. */
  drawHastyPush(): RegistryStep {
    const build = this.#random.pick(this.#builds.slice(1))
    return { do: 'tag', image: `${this.#focus}:1.0`, build, isHasty: true }
  }

  #drawNews(): RegistryStep[] {
    const random = this.#random
    if (this.#checks.length === 0) return []
    const repository =
      this.#hasCache && random.chance(0.5) ? this.#focus.replace(ORIGIN, CACHE) : this.#focus
    const image = `${repository}@${random.pick([this.#builds[0], this.#builds[0], ...this.#builds])}`
    const attested = this.#checks.filter((each) => 'passed' in each)
    const check = random.pick([...this.#checks, ...attested, ...attested])
    if ('signedBy' in check)
      return [
        { do: random.pick(['sign', 'unsign', 'unsign']), image, by: random.pick(check.signedBy) },
      ]
    if (!('passed' in check)) return [{ do: 'sign', image, by: 'thief' }]
    const by = getAttestor(check.passed)
    return [
      {
        do: 'attest',
        image,
        claim: check.passed,
        by,
        ...maybe(random, 0.5, { hasFailed: true }),
        ...maybe(random, 0.3, { daysOld: 3 }),
      },
    ]
  }

  /** `share` is that of the names in the repository at which the features aim. */
  drawName(share = 0.8): string {
    const random = this.#random
    const isCopy = this.#hasCopies && random.chance(0.7)
    const own = isCopy ? this.#focus.replace(ORIGIN, CACHE) : this.#focus
    const repository = random.chance(share) ? own : this.#other
    const others = SPELLINGS[repository] ?? [
      repository.replace('/', ':0443/'),
      repository.replace('example', 'EXAMPLE'),
    ]
    const spelt = random.chance(repository === AGENT ? 0.7 : 0.1) ? random.pick(others) : repository
    const digest = `@${random.pick([this.#builds[0], ...this.#builds])}`
    return (
      spelt +
      random.pick([
        ':1.0',
        ':1.0',
        ':1.0',
        ':1.0',
        ':1.0',
        ':latest',
        ':latest',
        `:1.0${digest}`,
        `:1.0${digest}`,
        `:1.0${digest}`,
        random.pick([digest, '']),
      ])
    )
  }

  #drawCopy(image: string): RegistryStep[] {
    if (!this.#hasCache || !image.startsWith(ORIGIN)) return []
    return [
      {
        do: 'copy',
        image,
        ...maybe(this.#random, this.#hasCopies ? 0.5 : 0.85, { withSignatures: true }),
      },
    ]
  }

  #drawEvidence(image: string, check: Check, isPassed: boolean): RegistryStep[] {
    const random = this.#random
    const parts = image.endsWith('@index')
      ? random.pick([
          ['-amd64', '-arm64'],
          ['', '-amd64', '-arm64'],
          ['', '-amd64', '-arm64'],
          ['', '-amd64'],
        ])
      : ['']
    return parts.flatMap((part): RegistryStep[] => {
      const about = { image: image + part }
      if ('maybeSignedBy' in check) return [{ do: 'sign', ...about, by: 'thief' }]
      if ('notSignedBy' in check) return isPassed ? [] : [{ do: 'sign', ...about, by: 'thief' }]
      if ('signedBy' in check)
        return isPassed ? [{ do: 'sign', ...about, by: random.pick(check.signedBy) }] : []
      const by = getAttestor(check.passed)
      const good = { do: 'attest', ...about, claim: check.passed, by } as const
      if (isPassed) return [{ ...good, daysOld: random.pick([1, 1, 5.5, 6.5]) }]
      return random.pick<RegistryStep[]>([
        [],
        [{ ...good, by: 'thief' }],
        [{ ...good, daysOld: 9 }],
        [good, { ...good, hasFailed: true }],
        [
          { ...good, hasFailed: true },
          { ...good, daysOld: 2 },
        ],
      ])
    })
  }
}
