/** A failure that can be injected into a local registry. */
export type InjectedFailure =
  /** The connection is cut without an answer. */
  | { kind: 'down' }
  /** The request is read and never answered. */
  | { kind: 'stall' }
  /** The right answer, a byte every `everyMs`. */
  | { kind: 'slow'; everyMs: number }
  /** A body that never ends. */
  | { kind: 'endless' }
  /** Some other content under the digest or tag asked for. */
  | { kind: 'wrong-bytes' }
  /** `302` to a fixed URL. */
  | { kind: 'redirect'; to: string }
  /** `302` to the same server, for ever. */
  | { kind: 'redirect-loop' }
  /** A content length of so many bytes, and then nothing. */
  | { kind: 'content-length'; bytes: number }
  | { kind: 'status'; status: number; headers?: Record<string, string>; body?: string }
  /** The right content under another content type. */
  | { kind: 'media-type'; mediaType: string }
  /** A tag that resolves to the next of these digests on each request, and stays on the last. */
  | { kind: 'moving-tag'; digests: readonly string[] }

/** Which requests a failure affects, and how many; by default all until it is removed. */
export interface FailureScope {
  /** Tested against `GET /v2/app/manifests/latest`, `GET /token`. */
  on?: RegExp
  times?: number
}

/** The injected failures of one registry, switched on and off while it runs. */
export class InjectedFailures {
  readonly #rules: {
    failure: InjectedFailure
    on: RegExp | undefined
    left: number
    used: number
  }[] = []

  /** Adds a failure and returns a function that removes it. The earliest matching failure wins. */
  add(failure: InjectedFailure, scope: FailureScope = {}): () => void {
    const rule = { failure, on: scope.on, left: scope.times ?? Number.POSITIVE_INFINITY, used: 0 }
    this.#rules.push(rule)
    return () => {
      rule.left = 0
    }
  }

  clear(): void {
    this.#rules.length = 0
  }

  /** Returns the failure for this request, if any, and uses up one of its `times`. */
  take(request: string): InjectedFailure | undefined {
    const rule = this.#rules.find(
      ({ on, left }) => left > 0 && (on === undefined || on.test(request)),
    )
    if (rule === undefined) return undefined
    rule.left--
    const { failure } = rule
    const passed = rule.used++
    if (failure.kind !== 'moving-tag') return failure
    // Its first digest is the one for this request.
    return {
      ...failure,
      digests: failure.digests.slice(Math.min(passed, failure.digests.length - 1)),
    }
  }
}
