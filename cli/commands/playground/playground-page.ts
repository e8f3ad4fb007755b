import { TOUR } from '#cli/pages/playground/examples/webhooks.ts'
import { playgroundLayout } from '#cli/pages/playground/layout.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'
import { bundlePlayground } from './bundle.ts'
import { htmlDocument } from './document.ts'

/** The playground with these texts in its editors, or with an example if there are none. */
export async function playgroundPage(given: PlaygroundState): Promise<string> {
  const state = Object.keys(given).length > 0 ? given : TOUR.state
  const { script, licences } = await bundlePlayground()
  return htmlDocument({
    title: 'countersign playground',
    body: playgroundLayout(state, licences),
    styles: ['playground/layout.css', 'playground/ui/editor.css'],
    script,
  })
}
