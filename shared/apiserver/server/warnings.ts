import { MAX_WARNING_CHARS, MAX_WARNINGS_CHARS } from '../../limits/review.ts'

/**
 * The `Warning` headers that distinct texts become. Once their total is too long, all are cut,
 * those before as well, and further ones are added only while there is room.
 */
export function warningHeaders(texts: Iterable<string>): string[] {
  let kept: string[][] = []
  let total = 0
  let isCutting = false
  for (const text of texts) {
    if (isCutting && total >= MAX_WARNINGS_CHARS) break
    const characters = isCutting ? cut([...text]) : [...text]
    // A header cannot carry a control character, so a warning of two lines is lost whole.
    if (text === '' || /\p{Cc}/u.test(characters.join(''))) continue
    kept.push(characters)
    total += characters.length
    if (isCutting || total <= MAX_WARNINGS_CHARS) continue
    isCutting = true
    kept = kept.map(cut)
    total = kept.flat().length
  }
  return kept.map((characters) => characters.join(''))
}

function cut(characters: string[]): string[] {
  return characters.slice(0, MAX_WARNING_CHARS)
}
