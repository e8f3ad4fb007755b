import { EXISTING_VIOLATION } from '#shared/tools/migrated-excuses.ts'
import { parenthesize } from './print.ts'

/** Words of CEL and of a policy's environment, which a loop variable would hide. */
const TAKEN =
  /^(as|bool|break|const|continue|double|else|exception|false|for|function|http|if|image|import|in|int|json|let|list|loop|map|namespace|null|object|package|pod|request|resource|return|string|subject|time|true|type|var|variable|void|while)$/

/** The variable names that are reserved, because other code may add them to a policy. */
const OWN_VARIABLES = [EXISTING_VIOLATION, 'everyUpdate']

/** Names the loop variables and the `spec.variables` of one policy. */
export class Names {
  readonly #variables: Map<string, string> | undefined
  readonly #isOld: boolean
  readonly #loops: string[]

  /** Without `variables`, as in a match condition, every expression is inlined. */
  constructor(variables?: Map<string, string>, isOld = false, loops: string[] = []) {
    this.#variables = variables
    this.#isOld = isOld
    this.#loops = loops
  }

  /** Names of the same policy for the object before an update. */
  forOldObject(): Names {
    return new Names(this.#variables, true, this.#loops)
  }

  /** Defines a variable for an expression and returns `variables.name`, or else the expression. */
  define(preferred: string, cel: string): string {
    return this.defineIfPossible(preferred, cel) ?? parenthesize(cel)
  }

  /**
   * Like `define`, but returns undefined if the expression cannot become a variable, because this
   * scope has no variables or the expression reads a loop variable.
   */
  defineIfPossible(preferred: string, cel: string): string | undefined {
    const variables = this.#variables
    const isLocal = this.#loops.some((item) => new RegExp(`(?<![.?])\\b${item}\\b`).test(cel))
    if (variables === undefined || isLocal) return undefined
    const known = [...variables].find(([, expression]) => expression === cel)
    const base = this.#isOld
      ? preferred.replace(/^./, (first) => `old${first.toUpperCase()}`)
      : preferred
    const name = known?.[0] ?? findFree(base, [...variables.keys(), ...OWN_VARIABLES])
    variables.set(name, cel)
    return `variables.${name}`
  }

  /** Like `define`, for a literal. The object and the old object share its variable. */
  defineShared(preferred: string, literal: string): string {
    return new Names(this.#variables).define(preferred, literal)
  }

  /** Calls `build` with a name for a loop variable that no enclosing loop uses. */
  withLoop<T>(preferred: string, build: (name: string) => T): T {
    const isUsable = /^[a-z]+$/.test(preferred) && !TAKEN.test(preferred)
    const name = findFree(isUsable ? preferred : 'item', this.#loops)
    this.#loops.push(name)
    try {
      return build(name)
    } finally {
      this.#loops.pop()
    }
  }
}

/** Returns the name, with a number if it is taken. */
export function findFree(base: string, taken: readonly string[]): string {
  let name = base
  for (let number = 2; taken.includes(name); number++) name = `${base}${number}`
  return name
}

/** Derives a loop variable's name from its list, such as `container` from `initContainers`. */
export function nameItem(list: string): string {
  const word = list.replace(/^.*[a-z](?=[A-Z])/, '').toLowerCase()
  if (!/..[^su]s$/.test(word)) return 'item'
  return word.replace(/ies$/, 'y').replace(/(?<=ss)es$|s$/, '')
}

/** Derives a CEL identifier from a key, such as `appName` from `example.com/app-name`. */
export function toIdentifier(key: string): string {
  const name = key
    .replace(/.*\//, '')
    .replaceAll(/[^A-Za-z\d]+(.?)/g, (_, next) => next.toUpperCase())
  return /^[a-z]\w*$/.test(name) && !/^(true|false|null|in)$/.test(name) ? name : 'value'
}
