import { textAt } from '#shared/json/fields.ts'
import { compareTexts } from '#shared/policy/types.ts'
import { MAX_NAME_CHARS, shortenApart, toWords } from './long-names.ts'
import type { Origin } from './notes.ts'

/** A document that needs a name. */
interface Unnamed {
  name: string
  /** The name before any of its words were cut off, if that is not `name`. */
  fullName?: string
  namespace?: string | undefined
  origin: Origin
}

/** A plan with its final name, and the name of its file without extension. */
interface Named<T> {
  plan: T
  stem: string
}

/** Rules may have any text for a name, and policies of several sources may share one. */
export class FileNames {
  /** The file names that are taken. `images` is reserved for the tests' folder of image layouts. */
  readonly #stems = new Set(['images'])
  /**
   * The full names of all documents so far, grouped by the whole words that fit the length limit.
   * The names of one group would collide if they were simply truncated.
   */
  readonly #rivals = new Map<string, string[]>()

  /** Gives each plan a name that no other document of this `kind` has, whatever their order. */
  takeAll<T extends Unnamed>(plans: readonly T[], kind?: 'exception'): Named<T>[] {
    const entries = plans.map((plan, index) => {
      const prefix = [kind, plan.namespace && toSlug(plan.namespace)]
        .flatMap((each) => (each ? `${each}_` : []))
        .join('')
      const [base, fullName] = [toSlug(plan.name), plan.fullName ?? plan.name]
      const start = prefix + toWholeWords(plan.name)
      const rivals = this.#rivals.get(start) ?? []
      this.#rivals.set(start, rivals)
      const isCut = toWords(fullName).join('') !== base.replaceAll('-', '')
      const place = rivals.push(fullName) - 1
      return { plan, index, origin: plan.origin, prefix, base, isCut, rivals, place }
    })
    const apart = new Map(
      [...new Set(entries.map(({ rivals }) => rivals))].map((each) => [each, shortenApart(each)]),
    )
    const named: Named<T>[] = []
    // Untruncated names are assigned first, so that a shortened name cannot displace one.
    const inTurn = sortBySource(entries).sort((a, b) => Number(a.isCut) - Number(b.isCut))
    for (const { plan, index, prefix, base, isCut, rivals, place } of inTurn) {
      const distinct = isCut ? apart.get(rivals)?.[place] : undefined
      const name = this.#take(prefix, distinct === undefined ? base : toSlug(distinct))
      named[index] = { plan: { ...plan, name }, stem: prefix + name }
    }
    return named
  }

  #take(prefix: string, base: string): string {
    let name = base
    for (let number = 2; this.#stems.has(prefix + name); number++) name = `${base}-${number}`
    this.#stems.add(prefix + name)
    return name
  }
}

/**
 * Sorts by source object, in the order in which kubectl lists objects. Items from the same source
 * keep their order.
 */
export function sortBySource<T extends { origin: Origin }>(list: readonly T[]): T[] {
  const compareBy = (a: T, b: T, ...path: string[]) =>
    compareTexts(
      textAt(a.origin.object.value, ...path) ?? '',
      textAt(b.origin.object.value, ...path) ?? '',
    )
  return [...list].sort(
    (a, b) =>
      compareBy(a, b, 'apiVersion') ||
      compareBy(a, b, 'kind') ||
      compareBy(a, b, 'metadata', 'namespace') ||
      compareBy(a, b, 'metadata', 'name') ||
      compareTexts(a.origin.file, b.origin.file),
  )
}

function toSlug(name: string, maxChars = MAX_NAME_CHARS): string {
  const plain = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, maxChars)
  return plain.replaceAll(/^-|-$/g, '') || 'policy'
}

/** Returns the slug, truncated at a word boundary, since part of a word is hard to read. */
function toWholeWords(name: string): string {
  const longer = toSlug(name, MAX_NAME_CHARS + 1)
  return longer.length > MAX_NAME_CHARS ? toSlug(longer.replace(/-[^-]*$/, '')) : longer
}
