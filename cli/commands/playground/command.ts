import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { Command } from 'commander'
import { badInput } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { PathReader } from '#cli/common/path-reader.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import { writeWhole } from '#cli/files/write.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'
import { MAX_PLAYGROUND_BYTES } from '#shared/limits/pages.ts'
import { MIB } from '#shared/limits/units.ts'

/** Each flag, and the editor that it fills. */
const PANES = [
  ['filename', 'object'],
  ['old', 'old'],
  ['existing', 'cluster'],
  ['answers', 'answers'],
] as const

type PlaygroundFiles = Partial<Record<(typeof PANES)[number][0], string[]>>

/** Reads the text of each editor. The page reports errors in it. Throws `CommandError`. */
async function readPanes(io: Io, files: PlaygroundFiles) {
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

const PLACEHOLDERS =
  'the page has placeholders for cluster tokens and the values of Secrets, so a policy that reads such a value may give another verdict there'

type Options = PlaygroundFiles & { out: string }

export function playgroundCommand(cli: Cli): Command {
  return new Command('playground')
    .description('Write a page that runs the admission chain in a browser, as you type.')
    .option('--out <file>', 'the page to write', 'countersign-playground.html')
    .option('-f, --filename <path...>', 'start with these manifests')
    .option(
      '--existing <path...>',
      'start with these policies, webhook configurations and the like',
    )
    .option('--old <path...>', 'start with these stored objects')
    .option('--answers <file...>', 'start with these scripted webhook answers')
    .addHelpText('after', HELP)
    .action(cli.action('playground', (options: Options) => writePlayground(cli.io, options)))
}

async function writePlayground(io: Io, { out, ...files }: Options): Promise<ExitCode> {
  const { state, notes, inputs } = await readPanes(io, files)
  await refuseOverwrite([path.resolve(out)], inputs)
  for (const note of notes) io.err(`note: ${note}\n`)
  const { hideSecrets } = await import('#cli/pages/playground/hide-secrets.ts')
  const { renderPlaygroundPage } = await import('./playground-page.ts')
  const shown = hideSecrets(state)
  if (PANES.some(([, pane]) => shown[pane] !== state[pane])) io.err(`note: ${PLACEHOLDERS}\n`)
  await writeWhole([{ file: out, content: await renderPlaygroundPage(shown) }])
  io.out(`Wrote ${out}. Open it in a browser:\n${pathToFileURL(path.resolve(out))}\n`)
  return 0
}

const HELP = `
The page is one file that needs no server and makes no request. It starts with an example, or with
the files, folders or - that you name. Cluster tokens and the values of Secrets get placeholders.

Examples:
  $ countersign playground
  $ countersign playground -f pod.yaml --existing webhooks.yaml policies.yaml --out incident.html
`
