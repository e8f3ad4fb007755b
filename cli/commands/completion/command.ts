import { Argument, Command } from 'commander'
import type { Cli } from '#cli/common/io.ts'

// Each script passes the words up to the cursor to `countersign __complete`, with `--name=value` as
// two words; `candidates.ts` describes the output. The shell completes paths itself, because it
// knows how to quote and expand them.

const BASH = `# Completion of countersign for bash.
_countersign() {
  local words=() word previous= kind line
  # Bash breaks words at = and :.
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD}"; do
    if [[ $word == [=:] && \${#words[@]} -gt 0 ]]; then
      if [[ $word == = && $previous == --* ]]; then words+=(''); else words[\${#words[@]}-1]+=$word; fi
    elif [[ $previous == [=:] && \${#words[@]} -gt 0 ]]; then
      words[\${#words[@]}-1]+=$word
    else
      words+=("$word")
    fi
    previous=$word
  done
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r line; do COMPREPLY+=("\${line%%$'\\t'*}"); done
  } < <(countersign __complete "\${words[@]}" 2>/dev/null)
  case $kind in
    files) compopt -o default 2>/dev/null ;;
    folders) compopt -o dirnames 2>/dev/null ;;
  esac
  return 0
}
# The bash 3 of macOS has no compopt, and offers files wherever nothing else fits.
if ((BASH_VERSINFO[0] < 4)); then
  complete -o default -F _countersign countersign
else
  complete -F _countersign countersign
fi
`

const ZSH = `#compdef countersign
_countersign() {
  local -a typed lines
  typed=("\${(@Q)words[2,CURRENT-1]}")
  if compset -P 1 '--[^=]##='; then typed+=("\${IPREFIX%=}"); fi
  lines=("\${(@f)$(countersign __complete "\${typed[@]}" "$PREFIX" 2>/dev/null)}")
  case $lines[1] in
    files) _files ;;
    folders) _files -/ ;;
    *)
      lines=("\${(@)\${(@)lines[2,-1]//:/\\\\:}/$'\\t'/:}")
      _describe countersign lines
      ;;
  esac
}
# From a file in fpath, zsh runs this text as the function itself.
if [[ $funcstack[1] == _countersign ]]; then _countersign; else compdef _countersign countersign; fi
`

const FISH = `# Completion of countersign for fish.
function __countersign_complete
    set -l typed (commandline -opc)
    set -e typed[1]
    set -l current (commandline -ct)
    set -l lead ''
    if set -l parts (string match -r -- '^(--[^=]+)=(.*)' "$current")
        set -a typed $parts[2]
        set lead "$parts[2]="
        set current "$parts[3]"
    end
    set -l lines (countersign __complete $typed "$current" 2>/dev/null)
    set -l kind "$lines[1]"
    set -e lines[1]
    switch $kind
        case files
            # Fish completes paths for a command that it does not know.
            set lines (complete -C "__countersign_path $current")
        case folders
            set lines (complete -C "__countersign_path $current" | string match -- '*/')
    end
    for line in $lines
        printf '%s%s\\n' $lead $line
    end
end
complete -c countersign -f -a '(__countersign_complete)'
`

const SCRIPTS = { bash: BASH, zsh: ZSH, fish: FISH }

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
The script asks the countersign on your PATH at each Tab, so it needs no update after an upgrade.
In ~/.bashrc:                 eval "$(countersign completion bash)"
In ~/.zshrc, after compinit:  eval "$(countersign completion zsh)"

Examples:
  $ countersign completion bash > ~/.local/share/bash-completion/completions/countersign
  $ countersign completion zsh > ~/.zfunc/_countersign
  $ countersign completion fish > ~/.config/fish/completions/countersign.fish
`
