import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

export const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** The pages that users read, relative to the root. */
export const PAGES = [
  'README.md',
  ...readdirSync(path.join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name}`),
]

/** A fenced code block. */
export interface Block {
  /** The nearest heading above it. */
  heading: string
  language: string
  text: string
  /** Matches what the `text` block directly after it shows, where `…` stands for anything. */
  output: RegExp | undefined
}

const HEADING_OR_BLOCK = /^#+ ([^\n]+)|^```(\w*)\n(.*?)^```(?:\n\n```text\n(.*?)^```)?/gms

export function readPage(page: string): string {
  return readFileSync(path.join(ROOT, page), 'utf8')
}

export function blocksOf(markdown: string): Block[] {
  const blocks: Block[] = []
  let heading = ''
  for (const [, title, language = '', text = '', shown] of markdown.matchAll(HEADING_OR_BLOCK)) {
    if (title !== undefined) heading = title
    else blocks.push({ heading, language, text, output: shown ? patternOf(shown) : undefined })
  }
  return blocks
}

export function patternOf(shown: string): RegExp {
  const literal = shown.trim().replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
  return new RegExp(`^\\s*${literal.replaceAll('…', '.*')}\\s*$`, 's')
}

/** True for YAML that the reader saves in a project. The clients suite checks Prometheus rules. */
export function isProjectFile({ language, text }: Block): boolean {
  return language === 'yaml' && !text.startsWith('groups:')
}

/** The commands of a shell block, with quoted text emptied. */
export function commandsOf({ language, text }: Block): string[] {
  if (language !== 'sh') return []
  return text
    .replace(/\\\n| # .*/g, ' ')
    .replace(/'[^']*'|"[^"]*"/g, "''")
    .split(/\n|\||&&/)
    .map((command) => command.trim())
    .filter((command) => command !== '')
}

/** A shell block under a heading: the first, or the one with this index. */
export function blockUnder(markdown: string, heading: string, index = 0): Block {
  const block = blocksOf(markdown).filter(
    (each) => each.heading === heading && each.language === 'sh',
  )[index]
  if (block === undefined) throw new Error(`no shell block ${index} under "${heading}"`)
  return block
}

export function markdownTable(header: readonly string[], rows: readonly string[][]): string {
  return [header, header.map(() => '---'), ...rows]
    .map((row) => `| ${row.join(' | ')} |`)
    .join('\n')
}
