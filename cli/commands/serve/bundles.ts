import type { ServerBundles, SharedBundle } from '#functions/adapters/ports.ts'

/** A worker's request for the newest policy bundle. It may include one that the worker verified. */
export interface BundleQuery {
  kind: 'bundle'
  offer: SharedBundle | undefined
}

/**
 * The primary replies to each request in order, and sends a worker each policy bundle only once.
 */
export interface BundleReply {
  kind: 'bundle'
  changed: SharedBundle | undefined
}

/** The primary's side: it keeps the newest policy bundle for as long as the server runs. */
export class NewestBundle {
  readonly #sent = new WeakMap<object, SharedBundle | undefined>()
  #newest: SharedBundle | undefined

  answer(worker: object, { offer }: BundleQuery): BundleReply {
    if (offer && (this.#newest === undefined || offer.sequence > this.#newest.sequence)) {
      this.#newest = offer
    }
    const changed = this.#sent.get(worker) === this.#newest ? undefined : this.#newest
    this.#sent.set(worker, this.#newest)
    return { kind: 'bundle', changed }
  }
}

/**
 * The worker's side. It queries the primary before every review, because a push notification could
 * arrive after a review that was sent once another worker had already switched.
 */
export class PrimaryBundles implements ServerBundles {
  readonly #ask: (question: BundleQuery) => void
  readonly #waiting: ((newest: SharedBundle | undefined) => void)[] = []
  #newest: SharedBundle | undefined

  constructor(ask: (question: BundleQuery) => void) {
    this.#ask = ask
  }

  newest(offer?: SharedBundle): Promise<SharedBundle | undefined> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      this.#ask({ kind: 'bundle', offer })
    })
  }

  receive({ changed }: BundleReply): void {
    this.#newest = changed ?? this.#newest
    this.#waiting.shift()?.(this.#newest)
  }
}
