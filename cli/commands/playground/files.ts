import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'
import { MAX_PLAYGROUND_BYTES } from '#shared/limits/pages.ts'
import { MIB } from '#shared/limits/units.ts'
import { PathReader } from '../simulate/paths.ts'

/** Each flag, and the editor that it fills. */
const PANES = [
  ['filename', 'object'],
  ['old', 'old'],
  ['with', 'cluster'],
  ['answers', 'answers'],
] as const

export type PlaygroundFiles = Partial<Record<(typeof PANES)[number][0], string[]>>

/** Reads the text of each editor. The page reports errors in it. Throws `CommandError`. */
export async function readPanes(io: Io, files: PlaygroundFiles) {
  const reader = new PathReader(io, Object.values(files).flat())
  const state: PlaygroundState = {}
  let bytes = 0
  for (const [flag, pane] of PANES) {
    for await (const { file, text } of reader.read(files[flag] ?? [])) {
      bytes += Buffer.byteLength(text)
      if (bytes > MAX_PLAYGROUND_BYTES)
        throw badInput(
          `${file} does not fit: a page holds at most ${MAX_PLAYGROUND_BYTES / MIB} MiB of files`,
        )
      state[pane] = state[pane] ? `${state[pane].replace(/\n$/, '')}\n---\n${text}` : text
    }
  }
  return { state, notes: reader.notes, inputs: [...reader.inputs] }
}
