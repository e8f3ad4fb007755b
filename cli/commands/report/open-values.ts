import { REPORT_MAX_NESTING, REPORT_MAX_RECORD_CHARS } from '#shared/limits/events.ts'

/** What is kept of one object, characters. A member can arrive whole at twice the size of a record. */
const MAX_KEPT_CHARS = 4 * REPORT_MAX_RECORD_CHARS

/** An object or a list whose end has not come yet. */
interface Level {
  /** A list has none. */
  members: Map<string, unknown> | undefined
  /** The name of the member that is being read. */
  name: string | undefined
  items: number
  chars: number
}

/**
 * Takes apart JSON that is too large to hold, so that it is read as small JSON is. Each item of a list
 * is passed on as a part, inside the members that lead to it. The rest follows at the end, and its
 * lists have their lengths but no items. A method that returns false has met what it cannot take.
 */
export class OpenValues {
  readonly #levels: Level[] = []
  readonly #pass: (value: unknown, isPart: boolean) => void

  constructor(pass: (value: unknown, isPart: boolean) => void) {
    this.#pass = pass
  }

  get isOpen(): boolean {
    return this.#levels.length > 0
  }

  enter(bracket: string): boolean {
    if (this.#levels.length === REPORT_MAX_NESTING) return false
    const members = bracket === '{' ? new Map<string, unknown>() : undefined
    this.#levels.push({ members, name: undefined, items: 0, chars: 0 })
    return true
  }

  /** Adds the next item, name or value, whose text has this many characters. */
  add(value: unknown, chars: number): boolean {
    const level = this.#levels.at(-1)
    if (level?.members === undefined) {
      if (level) level.items++
      const isPart = this.#levels.some(({ members }) => members)
      this.#pass(isPart ? this.#levels.reduceRight<unknown>(wrap, value) : value, isPart)
      return true
    }
    level.chars += chars
    if (level.chars > MAX_KEPT_CHARS) return false
    if (level.name === undefined) {
      if (typeof value !== 'string') return false
      level.name = value
    } else {
      level.members.set(level.name, value)
      level.name = undefined
    }
    return true
  }

  leave(): boolean {
    const { members, items = 0, chars = 0 } = this.#levels.pop() ?? {}
    return this.add(members ? Object.fromEntries(members) : new Array(items), chars)
  }
}

function wrap(inner: unknown, { members, name = '' }: Level): unknown {
  return members ? { [name]: inner } : [inner]
}
