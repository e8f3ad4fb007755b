import { isReference, parseReference } from '#shared/image/reference.ts'
import { REMEMBERED_REVIEWS } from '#shared/limits/events.ts'
import { Recent, Rows } from './counts.ts'

/** The durations of the reviews that called one registry, in milliseconds. */
export interface RegistryTime {
  registry: string
  reviews: number
  median: number
  p95: number
  max: number
}

/**
 * The log has durations of whole reviews, not of single calls. A review's duration is attributed to
 * a registry if all of its images are in that registry.
 */
export class RegistryTimes {
  /** Reviews with images of several registries, or of none. */
  unattributed = 0
  /** For each registry, how many reviews took each time. */
  readonly #times = new Rows<Map<number, number>>()
  readonly #seen = new Recent<true>(REMEMBERED_REVIEWS)

  get isEmpty(): boolean {
    return this.unattributed === 0 && this.#times.named.size === 0
  }

  add(review: string, images: readonly string[], ms: number): void {
    if (this.#seen.get(review)) return
    this.#seen.set(review, true)
    const [registry, ...others] = new Set(images.map(getRegistry))
    const isOne = registry !== undefined && others.length === 0
    const times = isOne ? this.#times.at(registry, () => new Map()) : undefined
    // Rounding to three digits bounds the number of distinct durations.
    const rounded = Number(Math.max(0, Math.round(ms)).toPrecision(3))
    if (times === undefined) this.unattributed++
    else times.set(rounded, (times.get(rounded) ?? 0) + 1)
  }

  slowestFirst(): RegistryTime[] {
    const rows = [...this.#times.named].map(([registry, times]) => {
      const sorted = [...times].sort(([a], [b]) => a - b)
      const reviews = sorted.reduce((sum, [, count]) => sum + count, 0)
      const at = (share: number) => getNth(sorted, Math.ceil(share * reviews))
      return { registry, reviews, median: at(0.5), p95: at(0.95), max: at(1) }
    })
    return rows.sort((a, b) => b.p95 - a.p95 || b.reviews - a.reviews)
  }
}

function getNth(sorted: readonly [number, number][], rank: number): number {
  let passed = 0
  for (const [ms, count] of sorted) {
    passed += count
    if (passed >= rank) return ms
  }
  return 0
}

function getRegistry(image: string): string | undefined {
  return isReference(image) ? parseReference(image).registry : undefined
}
