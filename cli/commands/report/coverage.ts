import type { PolicyEvent } from '#shared/reports/event.ts'
import { type FoldOptions, matchesFilters } from './fold.ts'

/** Detects logs whose events all miss the filters, because their report would look clean. */
export class Coverage {
  readonly #clusters: Set<string>
  readonly #policies: Set<string>
  #hasEvents = false
  #hasVerdicts = false

  constructor({ clusters, policies }: FoldOptions) {
    this.#clusters = new Set(clusters)
    this.#policies = new Set(policies)
  }

  add(event: PolicyEvent): void {
    this.#hasEvents = true
    if (event.phase !== 'mutate') this.#hasVerdicts = true
    this.#clusters.delete(event.cluster)
    for (const name of this.#policies) {
      if (matchesFilters({ policies: [name] }, event, 0)) this.#policies.delete(name)
    }
  }

  /** Lists what the logs have no events for, one sentence each. */
  gaps(): string[] {
    if (!this.#hasEvents) return []
    return [
      ...(this.#hasVerdicts
        ? []
        : ['all events are from the mutate phase: pass the log of the validate function too']),
      ...[...this.#clusters].map((name) => `no event matches --cluster ${JSON.stringify(name)}`),
      ...[...this.#policies].map((name) => `no event matches --policy ${JSON.stringify(name)}`),
    ]
  }
}
