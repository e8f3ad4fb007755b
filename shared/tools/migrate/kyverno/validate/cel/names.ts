import { parenthesize } from './print.ts'

/** Words of CEL and of a policy's environment, which a loop variable would hide. */
const TAKEN =
  /^(as|bool|break|const|continue|double|else|exception|false|for|function|http|if|image|import|in|int|json|let|list|loop|map|namespace|null|object|package|pod|request|resource|return|string|subject|time|true|type|var|variable|void|while)$/

/** A policy may have these beside the ones that are defined here. */
const OWN_VARIABLES = ['existingViolation', 'everyUpdate']

/** Names the loop variables and the `spec.variables` of one policy. */
export class Names {
  readonly #variables: Map<string, string> | undefined
  readonly #isOld: boolean
  readonly #loops: string[]

  /** Without `variables`, as for a match condition, every expression is written in its place. */
  constructor(variables?: Map<string, string>, isOld = false, loops: string[] = []) {
    this.#variables = variables
    this.#isOld = isOld
    this.#loops = loops
  }

  /** Names of the same policy for the object before an update. */
  forOldObject(): Names {
    return new Names(this.#variables, true, this.#loops)
  }

  /** Returns CEL that stands for the expression. */
  define(preferred: string, cel: string): string {
    return this.defineIfPossible(preferred, cel) ?? parenthesize(cel)
  }

  /** Returns the variable for an expression, unless that reads the variable of a loop. */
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

  /** As `define`, for a literal, which has one name for the object and the old object. */
  defineShared(preferred: string, literal: string): string {
    return new Names(this.#variables).define(preferred, literal)
  }

  /** Runs `build` with the name for the variable of a loop, which no loop around it has. */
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

/** `container` for `initContainers`. */
export function nameItem(list: string): string {
  const word = list.replace(/^.*[a-z](?=[A-Z])/, '').toLowerCase()
  if (!/..[^su]s$/.test(word)) return 'item'
  return word.replace(/ies$/, 'y').replace(/(?<=ss)es$|s$/, '')
}

/** `appName` for the key `example.com/app-name`. */
export function toIdentifier(key: string): string {
  const name = key
    .replace(/.*\//, '')
    .replaceAll(/[^A-Za-z\d]+(.?)/g, (_, next) => next.toUpperCase())
  return /^[a-z]\w*$/.test(name) && !/^(true|false|null|in)$/.test(name) ? name : 'value'
}
