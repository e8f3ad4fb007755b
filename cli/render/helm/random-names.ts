import type { OutputPart } from './output.ts'

/** The template functions that return something else at each call. */
export const RANDOM_FUNCTION = /\b(rand(Alpha|AlphaNum|Numeric|Ascii|Bytes|Int)|uuidv4|shuffle)\b/

/** The name in `metadata`, at the indentation of its first key. A label may be called `name` too. */
const NAME =
  /^metadata: *\r?\n(?=( +))(?:(?:[ #].*)?\r?\n)*?\1name: +["']?([a-z0-9.-]+)["']? *(?:#.*)?$/m

/**
 * Baselines and SARIF know an object by its name, and hooks often have a random one. This compares
 * two renderings, and gives each word of a name that differs a fixed value of the same length.
 */
export function replaceRandomNames(
  first: readonly OutputPart[],
  second: readonly OutputPart[],
): OutputPart[] {
  const replaced = new Map<string, string>()
  const taken = new Set<string>()
  for (const [index, { source, text }] of first.entries()) {
    const twin = second[index]
    const [name, other] = [text, twin?.text ?? ''].map((each) => NAME.exec(each)?.[2])
    if (!name || !other || name === other || source !== twin?.source || replaced.has(name)) continue
    const stable = findFreeName(name, other, taken)
    if (stable === undefined) continue
    replaced.set(name, stable)
    taken.add(stable)
  }
  // Other objects refer to the name.
  const rename = (text: string) =>
    text.replaceAll(/[a-z0-9.-]+/g, (word) => replaced.get(word) ?? word)
  return first.map((part) => (replaced.size === 0 ? part : { ...part, text: rename(part.text) }))
}

function findFreeName(name: string, other: string, taken: ReadonlySet<string>): string | undefined {
  const [words = [], others = []] = [name, other].map((each) => each.split(/([.-])/))
  if (words.length !== others.length) return undefined
  const fill = (letter: string) =>
    words.map((word, at) => (word === others[at] ? word : letter.repeat(word.length))).join('')
  return [...'xyzabcdefghijklmnopqrstuvw'].map(fill).find((each) => !taken.has(each))
}
