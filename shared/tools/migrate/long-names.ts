/** Leaves room for a number within the 63 characters of a label. */
export const MAX_NAME_CHARS = 58

/** How many leading characters a shortened name keeps, so that related policies sort together. */
export const MIN_PREFIX_CHARS = 20

/** The words of a name in lower case, where a capital letter also starts a word. */
export function toWords(name: string): string[] {
  const parted = name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '-').toLowerCase()
  return parted.split(/[^a-z0-9]+/).filter((word) => word !== '')
}

/**
 * Shortens names so that each keeps the words that distinguish it from the others. The result is
 * undefined for a name that has no such word, because it is a prefix of the others.
 */
export function shortenApart(names: readonly string[]): (string | undefined)[] {
  const all = names.map(toWords)
  const startOf = (words: readonly string[], index: number) => words.slice(0, index).join('-')
  const nextWords = new Map<string, Set<string | undefined>>()
  for (const words of all) {
    for (let index = 0; index <= words.length; index++) {
      const start = startOf(words, index)
      nextWords.set(start, (nextWords.get(start) ?? new Set()).add(words[index]))
    }
  }
  return all.map((words) => {
    const differs = words.map((_, index) => (nextWords.get(startOf(words, index))?.size ?? 0) > 1)
    return differs.includes(true) ? dropWords(words, differs) : undefined
  })
}

/** Drops the shared words before the first difference, and then those at the end. */
function dropWords(words: readonly string[], differs: readonly boolean[]): string {
  const first = differs.indexOf(true)
  const backwards = [...words.keys()].reverse().filter((index) => !differs[index])
  const isInPrefix = (index: number) => words.slice(0, index).join('-').length < MIN_PREFIX_CHARS
  const order = [
    ...backwards.filter((index) => index < first && !isInPrefix(index)),
    ...backwards.filter((index) => index > first),
    ...backwards.filter((index) => index < first && index > 0 && isInPrefix(index)),
  ]
  const dropped = new Set<number>()
  const join = () => words.filter((_, index) => !dropped.has(index)).join('-')
  for (const index of order) if (join().length > MAX_NAME_CHARS) dropped.add(index)
  const name = join()
  if (name.length <= MAX_NAME_CHARS) return name
  // Only very long words are left, so the name loses its middle.
  return `${name.slice(0, MIN_PREFIX_CHARS)}-${name.slice(MIN_PREFIX_CHARS + 1 - MAX_NAME_CHARS)}`
}
