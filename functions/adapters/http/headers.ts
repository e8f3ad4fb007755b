/**
 * A header by its lower-case name, with repeats joined by commas. It reads Node's `rawHeaders`,
 * because `headers` keeps only the first of some repeated ones, such as `Authorization`.
 */
export function getRawHeader(raw: readonly string[], name: string): string | undefined {
  let found: string | undefined
  for (let at = 0; at < raw.length; at += 2) {
    const written = raw[at] ?? ''
    if (written.length !== name.length || written.toLowerCase() !== name) continue
    const value = raw[at + 1] ?? ''
    found = found === undefined ? value : `${found}, ${value}`
  }
  return found
}
