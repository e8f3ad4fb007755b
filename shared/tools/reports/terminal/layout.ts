/** Wraps text at spaces only, so that links and paths stay whole. */
export function wrapAtSpaces(text: string, width: number): string[] {
  const lines: string[] = []
  let rest = text.trim()
  while (rest.length > width) {
    const last = rest.lastIndexOf(' ', width)
    const end = last > 0 ? last : rest.indexOf(' ', 1)
    if (end < 0) break
    lines.push(rest.slice(0, end))
    rest = rest.slice(end + 1)
  }
  return [...lines, rest]
}

/** Wraps text at spaces, and splits any word that is longer than a line. */
export function wrap(text: string, width: number): string[] {
  const words = text.match(new RegExp(`\\S{1,${width}}`, 'gu')) ?? []
  return wrapAtSpaces(words.join(' '), width)
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: a colour code starts with ESC.
const COLOR_CODE = /\u001b\[\d+m/g

/** Aligns cells in columns, two spaces apart. Cells may be coloured. Returns one line per row. */
export function formatTable(rows: readonly (readonly string[])[]): string[] {
  const measure = (cell: string) => cell.replaceAll(COLOR_CODE, '').length
  const widths: number[] = []
  for (const row of rows) {
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, measure(cell))
  }
  const pad = (cell: string, at: number) => cell + ' '.repeat((widths[at] ?? 0) - measure(cell))
  return rows.map((row) => row.map(pad).join('  ').trimEnd())
}
