import { AdmissionError } from '#shared/errors.ts'
import { MAX_PLAYGROUND_BYTES } from '#shared/limits/pages.ts'
import { MIB } from '#shared/limits/units.ts'
import { TOUR } from '../../browser/playground/examples/webhooks.ts'
import { playgroundLayout } from '../../browser/playground/layout.ts'
import type { PlaygroundState } from '../../browser/playground/state.ts'
import { readText } from '../../disk/read.ts'
import { bundlePlayground } from './bundle.ts'
import { htmlDocument } from './document.ts'

/** Each flag, and the editor that it fills. */
const PANES = [
  ['filename', 'object'],
  ['with', 'cluster'],
  ['old', 'old'],
  ['answers', 'answers'],
] as const

export type PlaygroundFiles = Partial<Record<(typeof PANES)[number][0], string[]>>

/** The playground, filled with these files. Their faults are for the page to underline. */
export async function playgroundPage(files: PlaygroundFiles): Promise<string> {
  const state = await stateOf(files)
  const { script, licences } = await bundlePlayground()
  return htmlDocument({
    title: 'countersign playground',
    body: playgroundLayout(state, licences),
    styles: ['playground/layout.css', 'playground/ui/editor.css'],
    script,
  })
}

async function stateOf(files: PlaygroundFiles): Promise<PlaygroundState> {
  const state: PlaygroundState = {}
  let bytes = 0
  for (const [flag, pane] of PANES) {
    for (const file of files[flag] ?? []) {
      const { text } = await readText(file, 'CONFIG_INVALID', MAX_PLAYGROUND_BYTES)
      bytes += Buffer.byteLength(text)
      if (bytes > MAX_PLAYGROUND_BYTES) {
        const message = `${file} does not fit: a page holds ${MAX_PLAYGROUND_BYTES / MIB} MiB of files`
        throw new AdmissionError('CONFIG_INVALID', message)
      }
      state[pane] = state[pane] ? `${state[pane].replace(/\n$/, '')}\n---\n${text}` : text
    }
  }
  return Object.keys(state).length > 0 ? state : TOUR.state
}
