import { Command, CommanderError } from 'commander'
import { listCandidates } from './commands/completion/candidates.ts'
import { COMMAND_GROUPS, OTHER_SPELLINGS } from './commands.ts'
import { resolveConfigOption } from './common/config-option.ts'
import type { Cli, ExitCode, Io } from './common/io.ts'
import { printError } from './common/output/print.ts'
import { describeManualFolder, packageVersion } from './common/package.ts'

/** Runs one command line (without `node` and the script's name) and returns its exit code. Never throws, never exits. */
export async function run(argv: readonly string[], io: Io): Promise<ExitCode> {
  let exitCode: ExitCode = 0
  const cli: Cli = {
    io,
    action:
      (name, work) =>
      async (...args) => {
        try {
          exitCode = await work(...args)
        } catch (thrown) {
          exitCode = printError(io, `countersign ${name}`, thrown)
        }
      },
  }
  let speaker = 'countersign'
  try {
    if (argv[0] === '__complete') return await complete(argv.slice(1), cli)
    const program = createProgram(await loadCommands(argv, cli), cli)
    program.hook('preAction', (_, command) => {
      speaker = getPath(command)
      const note = resolveConfigOption(command, io.env)
      if (note !== undefined && !command.opts().quiet) io.err(`${speaker}: ${note}\n`)
    })
    await program.parseAsync([...argv], { from: 'user' })
    return exitCode
  } catch (thrown) {
    // `--help` and `--version` end the parse with code 0, a usage error with its own.
    if (thrown instanceof CommanderError) return thrown.exitCode === 0 ? 0 : 2
    return printError(io, speaker, thrown)
  }
}

/** Answers the scripts of `countersign completion`. The last word is the one at the cursor. */
async function complete(words: readonly string[], cli: Cli): Promise<ExitCode> {
  const program = createProgram(await loadCommands(words.slice(0, -1), cli), cli)
  cli.io.out(listCandidates(program, words))
  return 0
}

export function findCommandName(argv: readonly string[]): string | undefined {
  // No option before a command takes a value.
  return argv.find((word) => word !== 'help' && !word.startsWith('-'))
}

/** Loads the command that is named, if one is. The others are there to be listed. */
function loadCommands(argv: readonly string[], cli: Cli): Promise<Command[]> {
  const typed = findCommandName(argv) ?? ''
  const named = OTHER_SPELLINGS.get(typed) ?? typed
  const aliases = named === typed ? [] : [typed]
  return Promise.all(
    Object.entries(COMMAND_GROUPS).flatMap(([group, commands]) =>
      Object.entries(commands).map(async ([name, [summary, load]]) =>
        (name === named ? (await load())(cli).aliases(aliases) : new Command(name))
          .summary(summary)
          .helpGroup(`${group}:`),
      ),
    ),
  )
}

function createProgram(commands: readonly Command[], cli: Cli): Command {
  const program = new Command('countersign')
    .description('Verify container images at Kubernetes admission, from outside the cluster.')
    .version(packageVersion())
    .commandsGroup('Other:')
    .helpCommand('help [command]', 'Show the options and examples of a command')
    .addHelpText('after', renderHelp)
  for (const command of commands) program.addCommand(command)
  for (const command of allCommands(program)) {
    command.exitOverride().configureOutput({
      writeOut: cli.io.out,
      writeErr: cli.io.err,
      outputError: (text, write) => write(withoutUnknownValue(text)),
      getOutHelpWidth: () => cli.io.columns,
      getErrHelpWidth: () => cli.io.columns,
      getOutHasColors: () => cli.io.colors.isColorSupported,
    })
    command.showHelpAfterError(`(run '${getPath(command)} --help' for usage)`)
  }
  return program
}

/** An unknown option may be another program's, such as cosign's `--registry-password=…`. */
function withoutUnknownValue(message: string): string {
  return message.replace(/^(error: unknown option '--[^=']*)=.*'/s, "$1'")
}

function allCommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(allCommands)]
}

function getPath(command: Command): string {
  return command.parent === null ? command.name() : `${getPath(command.parent)} ${command.name()}`
}

function renderHelp(): string {
  return `
See it work, without a cluster:
  $ countersign demo

Protect a staging cluster (add your Terraform backend to main.tf before you deploy):
  $ countersign init admission --target terraform --images 'registry.example.com/shop/*'
  $ cd admission && npm install
  $ countersign clusters add staging
  $ npm run deploy
  $ countersign sync
  $ countersign status

Find what your policies would deny, and why:
  $ countersign audit
  $ countersign verify registry.example.com/shop/api:1.4.2

'countersign COMMAND --help' has the options of a command.
docs/reference/commands.md says which command answers which question.
${describeManualFolder()}

Exit codes: 0 success, 1 denied or a check failed, 2 bad input, or the command could not finish or
could not tell, as when a cluster does not answer.
`
}
