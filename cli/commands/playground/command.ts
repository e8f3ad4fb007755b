import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { Command } from 'commander'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import { writeWhole } from '#cli/files/write.ts'
import { type PlaygroundFiles, readPanes } from './files.ts'

type Options = PlaygroundFiles & { out: string }

/** `countersign playground`: writes the page that runs the admission chain in a browser. */
export function playgroundCommand(cli: Cli): Command {
  return new Command('playground')
    .description('Write a page that runs the admission chain in a browser, as you type.')
    .option('--out <file>', 'the page to write', 'countersign-playground.html')
    .option('-f, --filename <path...>', 'start with these manifests')
    .option('--with <path...>', 'start with these policies, webhook configurations and the like')
    .option('--old <path...>', 'start with these stored objects')
    .option('--answers <file...>', 'start with these scripted webhook answers')
    .addHelpText('after', HELP)
    .action(cli.action('playground', (options: Options) => writePlayground(cli.io, options)))
}

async function writePlayground(io: Io, { out, ...files }: Options): Promise<ExitCode> {
  const { state, notes, inputs } = await readPanes(io, files)
  await refuseOverwrite([path.resolve(out)], inputs)
  for (const note of notes) io.err(`note: ${note}\n`)
  const { playgroundPage } = await import('./playground-page.ts')
  await writeWhole([{ file: out, content: await playgroundPage(state) }])
  io.out(`Wrote ${out}. Open it in a browser:\n${pathToFileURL(path.resolve(out))}\n`)
  return 0
}

const HELP = `
The page is one file that needs no server and makes no request. It starts with an example, or with
the files, folders or - that you name. Those are copied into it as they are, including any secrets.

Examples:
  $ countersign playground
  $ countersign playground -f pod.yaml --with webhooks.yaml policies.yaml --out incident.html
`
