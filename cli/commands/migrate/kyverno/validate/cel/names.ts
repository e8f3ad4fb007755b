import { parenthesize } from './print.ts'

/** Words of CEL and of a policy's environment, which a loop variable would hide. */
const TAKEN =
  /^(as|bool|break|const|continue|double|else|exception|false|for|function|http|if|image|import|in|int|json|let|list|loop|map|namespace|null|object|package|request|resource|return|string|time|true|type|var|variable|void|while)$/

/** Names the loop variables and the `spec.variables` of one policy. */
export class Names {
  readonly #variables: Map<string, string> | undefined
  readonly #isOld: boolean
  readonly #loops: string[] = []

  /** Without `variables`, as for a match condition, every expression is written in its place. */
  constructor(variables?: Map<string, string>, isOld = false) {
    this.#variables = variables
    this.#isOld = isOld
  }

  /** Names of the same policy for the object before an update. */
  forOldObject(): Names {
    return new Names(this.#variables, true)
  }

  /** Returns CEL that stands for the expression. */
  define(preferred: string, cel: string): string {
    const variables = this.#variables
    const isLocal = this.#loops.some((item) => new RegExp(`(?<![.?])\\b${item}\\b`).test(cel))
    if (variables === undefined || isLocal) return parenthesize(cel)
    const known = [...variables].find(([, expression]) => expression === cel)
    const base = this.#isOld
      ? preferred.replace(/^./, (first) => `old${first.toUpperCase()}`)
      : preferred
    const name = known?.[0] ?? findFree(base, [...variables.keys()])
    variables.set(name, cel)
    return `variables.${name}`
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

function findFree(base: string, taken: readonly string[]): string {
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
