/** The Levenshtein distance. It takes quadratic time, so callers first compare lengths. */
export function editDistance(a: ArrayLike<string>, b: ArrayLike<string>): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index)
  for (let i = 1; i <= a.length; i++) {
    const next = [i]
    for (let j = 1; j <= b.length; j++) {
      const swap = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1)
      next.push(Math.min(swap, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1))
    }
    row = next
  }
  return row[b.length] ?? 0
}

/** Two edits cover a swap of neighbouring letters. */
const MAX_MISSPELLING_EDITS = 2

/** The end of a message about an unknown name. Empty if no known one is near. */
export function didYouMean(name: string, known: readonly string[]): string {
  // Webhook names are qualified, and users often type only their first part.
  const near = misspelt(name, known) ?? known.find((each) => each.startsWith(`${name}.`))
  return near === undefined ? '' : `; did you mean "${near}"?`
}

/** The known name that a name is most likely a misspelling of, whatever its case. */
function misspelt(name: string, known: readonly string[]): string | undefined {
  let nearest: string | undefined
  // A name that has to be replaced as a whole is no misspelling.
  let least = Math.min(MAX_MISSPELLING_EDITS + 1, name.length)
  for (const each of known) {
    if (Math.abs(each.length - name.length) >= least) continue
    const distance = editDistance(each.toLowerCase(), name.toLowerCase())
    if (distance < least) [nearest, least] = [each, distance]
  }
  return nearest
}
