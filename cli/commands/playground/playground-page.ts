import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import { renderDocument } from '#cli/common/html/document.ts'
import { packageRoot } from '#cli/common/package.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { TOUR } from '#cli/pages/playground/examples/webhooks.ts'
import { renderLayout } from '#cli/pages/playground/layout.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'

/** The playground with these texts in its editors, or with an example if there are none. */
export async function renderPlaygroundPage(given: PlaygroundState): Promise<string> {
  const state = Object.keys(given).length > 0 ? given : TOUR.state
  const { script, licences } = await readBuiltScript()
  return renderDocument({
    title: 'countersign playground',
    body: renderLayout(state, licences),
    styles: ['playground/layout.css', 'playground/ui/editor.css'],
    script,
  })
}

/** Reads what `infra/scripts/playground.ts` wrote. The GitHub Action's build leaves it out. */
async function readBuiltScript(): Promise<{ script: string; licences: string[] }> {
  const file = path.join(packageRoot(), 'dist/cli/playground.json')
  const text = await readFile(file, 'utf8').catch((thrown: unknown) => {
    throw badInput(
      `cannot read the playground's script ${file}: ${fileReason(thrown)}; install countersign again, or run "npm run build" in its repository`,
    )
  })
  return JSON.parse(text)
}
