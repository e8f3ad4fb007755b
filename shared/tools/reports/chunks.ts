import { withoutCommands } from '../../ci-commands.ts'
import { jsonText } from '../../text.ts'

/** The size of a chunk, in characters: large enough for few writes, small enough to buffer. */
export const REPORT_CHUNK_CHARS = 32_768

/** Ends each piece with a line break, and joins the pieces to chunks that are safe in a CI log. */
export function* toChunks(pieces: Iterable<string>, guard = withoutCommands): Generator<string> {
  let chunk = ''
  for (const piece of pieces) {
    chunk += `${piece}\n`
    if (chunk.length < REPORT_CHUNK_CHARS) continue
    yield guard(chunk)
    chunk = ''
  }
  if (chunk !== '') yield guard(chunk)
}

/** Ends each line with a line break, for a caller that guards and buffers its own output. */
export function* withLineEnds(lines: Iterable<string>): Generator<string> {
  for (const line of lines) yield `${line}\n`
}

/** The inside of a JSON array, one item to a line. */
export function* formatJsonItems(items: Iterable<unknown>, indent = ''): Generator<string> {
  let previous: string | undefined
  for (const item of items) {
    if (previous !== undefined) yield `${previous},`
    previous = indent + jsonText(item)
  }
  if (previous !== undefined) yield previous
}
