// The differences from the last release that are accepted, each by its check and its exact text.

/**
 * A comparison starts its line with the path of a value, and goes on to the other values. Any other
 * line may have ended its check early, so excusing it would excuse all that was not compared.
 */
const OF_ONE_VALUE = /^\$[.[]/

export class Excuses {
  #unused

  /** `list` is the content of excuses.json. Throws if one of its entries is not valid. */
  constructor(list) {
    if (!Array.isArray(list)) throw new Error('excuses.json: expected a list')
    for (const [index, excuse] of list.entries()) {
      const fault = findFault(excuse)
      if (fault) throw new Error(`excuses.json: entry ${index + 1} ${fault}`)
    }
    this.#unused = new Set(list)
  }

  /** Returns the differences of a check that have no excuse. Each excuse serves once. */
  apply(check, differences) {
    return differences.filter((difference) => !this.#unused.delete(this.#find(check, difference)))
  }

  /** Whether a difference has an excuse, without using it. */
  has(check, difference) {
    return this.#find(check, difference) !== undefined
  }

  listUnused() {
    return [...this.#unused]
  }

  #find(check, difference) {
    return this.listUnused().find((each) => each.check === check && each.difference === difference)
  }
}

function findFault(excuse) {
  const missing = ['check', 'difference', 'step'].find(
    (key) => typeof excuse?.[key] !== 'string' || excuse[key].trim() === '',
  )
  if (missing) return `needs one ${missing}, as a text`
  if (!OF_ONE_VALUE.test(excuse.difference))
    return 'does not name one value: its difference must start with a path, such as $.code'
}
