import type { ImageCoverage, PolicyJudgement, UnplacedFinding } from '../ports.ts'
import { API_SERVER, type FieldSteps, type SkippedPolicy } from '../report.ts'

/** A finding about a manifest, or about an object that a controller creates from it. */
export interface FollowedFinding {
  finding: UnplacedFinding
  via: string | undefined
}

/** Collects the policies' verdicts on one manifest, under all bindings and down to its Pods. */
export class ObjectVerdicts {
  readonly findings: FollowedFinding[] = []
  readonly #policies = new Map<string, 'found' | 'passed' | SkippedPolicy>()
  /** The policies that refuse the manifest itself. */
  readonly refusing = new Set<string>()
  /** Whether any image policy covers the images of each repository. */
  readonly images = new Map<string, boolean>()
  readonly notes = new Set<string>()
  /** The policies that an exception has kept from a request, and those that have judged one. */
  readonly #exempt = new Set<string>()
  readonly #busy = new Set<string>()
  /** Whether each image policy matches any image. Not every request's judgement says that. */
  readonly #matches = new Map<string, boolean>()
  /** What the image policies have done with the images that they match. */
  readonly #ofImages = new Set<'exempt' | 'evaluated'>()
  readonly #isForBaseline: boolean

  constructor(isForBaseline: boolean) {
    this.#isForBaseline = isForBaseline
  }

  add(judgement: PolicyJudgement, via?: string): void {
    const { policy } = judgement
    this.addImages(judgement.coverage ?? [])
    for (const note of judgement.notes ?? []) this.notes.add(note)
    this.#noteWork(judgement)
    const known = this.#policies.get(policy)
    if (judgement.verdict === 'skip') {
      // That a Pod is left out says more than that no rule covers its workload.
      const isBetter = judgement.leftOutBy && typeof known === 'object' && !known.leftOutBy
      if (known === undefined || isBetter) this.#policies.set(policy, getSkip(judgement))
    } else if (judgement.verdict === 'pass') {
      if (known !== 'found') this.#policies.set(policy, 'passed')
    } else if (via === undefined || !this.#repeats(judgement, via)) {
      this.#policies.set(policy, 'found')
      this.findings.push({ finding: judgement, via })
      if (judgement.verdict === 'fail' && via === undefined) this.refusing.add(policy)
    }
  }

  #noteWork(judgement: PolicyJudgement): void {
    const { policy, coverage = [] } = judgement
    const isSkip = judgement.verdict === 'skip'
    const isExempt = isSkip ? judgement.leftOutBy === 'exception' : judgement.isExempt === true
    const hasImage = coverage.some(([, isCovered]) => isCovered)
    if (hasImage) this.#ofImages.add(isExempt ? 'exempt' : 'evaluated')
    if (coverage.length > 0) this.#matches.set(policy, hasImage || !!this.#matches.get(policy))
    if (isExempt) this.#exempt.add(policy)
    else if (!isSkip) this.#busy.add(policy)
  }

  /** True if an exception exempts the object from a policy. */
  get hasException(): boolean {
    return this.#exempt.size > 0
  }

  /** True if exceptions have left the image policies no image to evaluate. */
  get areImagesExempt(): boolean {
    return this.#ofImages.has('exempt') && !this.#ofImages.has('evaluated')
  }

  /** True if a pass of this policy says nothing about the object. */
  isIdle(policy: string): boolean {
    if (this.#matches.get(policy) === false) return true
    return this.#exempt.has(policy) && !this.#busy.has(policy)
  }

  addImages(coverage: Iterable<ImageCoverage[number]>): void {
    for (const [name, isCovered] of coverage)
      this.images.set(name, isCovered || this.images.get(name) === true)
  }

  get others(): { passed: string[]; skipped: SkippedPolicy[] } {
    const passed: string[] = []
    const skipped: SkippedPolicy[] = []
    this.#policies.forEach((state, policy) => {
      if (state === 'passed') passed.push(policy)
      else if (state !== 'found') skipped.push(state)
    })
    return { passed, skipped }
  }

  /**
   * A Pod repeats the errors of its template, often through another validation of the same policy.
   * For a baseline, any other error is kept, because the known one must not hide it. Warnings to a
   * controller are dropped, because no user sees them.
   */
  #repeats({ policy, verdict, check, message, fields }: UnplacedFinding, via: string): boolean {
    if (policy === API_SERVER) return verdict === 'warn'
    const earlier = this.findings
      .filter((each) => each.finding.policy === policy && each.via !== via)
      .map(({ finding }) => finding)
      .filter((each) => each.verdict === verdict)
    if (verdict === 'unknown' || !this.#isForBaseline) return earlier.length > 0
    if (fields.length === 0)
      return earlier.some((each) => each.check === check || each.message === message)
    // Autogen reports the template of a custom workload without its fields.
    if (earlier.some((each) => each.check === check && each.fields.length === 0)) return true
    return fields.every(({ path }) =>
      earlier.some((each) => each.fields.some((field) => isSamePath(field.path, path))),
    )
  }
}

function isSamePath(one: FieldSteps, other: FieldSteps): boolean {
  return one.length === other.length && one.every((step, at) => step === other[at])
}

/** Thousands of objects are skipped by the same judgement, and share one entry for it. */
const skips = new WeakMap<SkippedPolicy, SkippedPolicy>()

function getSkip(judgement: SkippedPolicy): SkippedPolicy {
  const known = skips.get(judgement)
  if (known !== undefined) return known
  const { policy, reason, plainReason, condition, leftOutBy } = judgement
  const skip = {
    policy,
    reason,
    ...(plainReason !== undefined && { plainReason }),
    ...(condition !== undefined && { condition }),
    ...(leftOutBy && { leftOutBy }),
  }
  skips.set(judgement, skip)
  return skip
}
