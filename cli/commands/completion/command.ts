import { Argument, Command } from 'commander'
import type { Cli } from '#cli/common/io.ts'
import { SCRIPTS } from './scripts.ts'

/** `countersign completion SHELL`: prints the script that makes Tab work in that shell. */
export function completionCommand(cli: Cli): Command {
  return new Command('completion')
    .description('Print the script that completes commands, options, choices and files in a shell.')
    .addArgument(new Argument('<shell>', 'the shell').choices(Object.keys(SCRIPTS)))
    .addHelpText('after', HELP)
    .action(
      cli.action('completion', async (shell: keyof typeof SCRIPTS) => {
        cli.io.out(SCRIPTS[shell])
        return 0
      }),
    )
}

const HELP = `
The script asks the countersign on your PATH at each Tab, so it stays right after an upgrade.
In ~/.bashrc:                 eval "$(countersign completion bash)"
In ~/.zshrc, after compinit:  eval "$(countersign completion zsh)"

Examples:
  $ countersign completion bash > ~/.local/share/bash-completion/completions/countersign
  $ countersign completion zsh > ~/.zfunc/_countersign
  $ countersign completion fish > ~/.config/fish/completions/countersign.fish
`
