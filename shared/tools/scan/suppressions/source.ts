import type { InputError, InputPlace } from '../../apiserver/source.ts'
import type { ScanManifest } from '../input.ts'
import type { JudgedRequest } from '../ports.ts'
import {
  API_SERVER,
  type RenderSource,
  type ScanFinding,
  type ScanNotice,
  type ScannedObject,
  type ScanPolicy,
  type Suppression,
} from '../report.ts'

/** The terms of a comment or a PolicyException. */
export interface GrantTerms {
  /** Its name in notices. */
  title: string
  names: readonly string[]
  waiver: Suppression
  /** Epoch milliseconds: the last instant at which it applies. */
  expiresAt: number
}

/** A suppression for some policies, which tracks the ones that it was used for. */
export class Grant {
  readonly #terms: GrantTerms
  readonly #scope: SuppressionScope
  /** The policies that each name stands for. */
  readonly #named = new Map<string, string[]>()
  readonly #covered: ReadonlySet<string>
  readonly #used = new Set<string>()

  constructor(
    terms: GrantTerms,
    scope: SuppressionScope,
    isNamed: (policy: ScanPolicy, name: string) => boolean,
  ) {
    this.#terms = terms
    this.#scope = scope
    for (const name of terms.names) {
      const policies = scope.policies.filter(
        (each) => each.name !== API_SERVER && isNamed(each, name),
      )
      this.#named.set(
        name,
        policies.map((each) => each.name),
      )
    }
    this.#covered = new Set(this.#isExpired() ? [] : [...this.#named.values()].flat())
  }

  covers(policy: string): boolean {
    return this.#covered.has(policy)
  }

  use(policy: string): Suppression {
    this.#used.add(policy)
    return this.#terms.waiver
  }

  notices(): ScanNotice[] {
    const { title, waiver } = this.#terms
    return this.#whyStale().map((why) => createStaleNotice(`${title} ${why}`, waiver.place))
  }

  #isExpired(): boolean {
    return this.#scope.now > this.#terms.expiresAt
  }

  #whyStale(): string[] {
    if (this.#isExpired())
      return [`expired on ${this.#terms.waiver.until}, so it suppresses nothing`]
    const mayBeNeeded = (policy: string) => this.#used.has(policy) || !this.#scope.isApplied(policy)
    return [...this.#named].flatMap(([name, policies]) => {
      if (policies.length === 0) return `names ${name}, but there is no such policy`
      return policies.some(mayBeNeeded) ? [] : `is unused: it matches no finding of ${name}`
    })
  }
}

export type SuppressionTarget = Pick<
  ScannedObject,
  'apiVersion' | 'kind' | 'name' | 'namespace' | 'place'
>

export type GapOwner = SuppressionTarget & Pick<ScannedObject, 'renderedFrom'>

/** The suppression for every finding and gap that a baseline lists. */
export const BY_BASELINE: Suppression = { by: 'baseline', reason: 'listed in the baseline' }

/** The scan that suppressions are applied to. */
export interface SuppressionScope {
  /** All that are known, including those that are switched off. */
  policies: readonly ScanPolicy[]
  isApplied(policy: string): boolean
  files: readonly string[]
  /** The kustomizations, charts and releases, with or without output. */
  renderings: readonly RenderSource[]
  /** For objects that name none. */
  namespace?: string | undefined
  /** False for a kind that the scan leaves out. */
  isJudged?(type: Pick<ScannedObject, 'apiVersion' | 'kind'>): boolean
  /** Epoch milliseconds. */
  now: number
  minor: number
}

export interface SuppressionDiagnostics {
  errors: InputError[]
  notices: ScanNotice[]
}

/** Comments, PolicyExceptions or a baseline. */
export interface SuppressionSource {
  /** Undefined if it has nothing for this object. The result is called once for each finding. */
  open(
    manifest: ScanManifest,
    object: SuppressionTarget,
    asked: JudgedRequest | undefined,
  ): ((finding: ScanFinding) => Suppression | undefined) | undefined
  /** Called after the last object, when it is known what went unused. */
  finish(): SuppressionDiagnostics
}

export function createStaleNotice(message: string, place: InputPlace | undefined): ScanNotice {
  return { type: 'stale-waiver', message, place }
}
