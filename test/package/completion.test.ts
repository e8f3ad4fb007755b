import { symlinkSync } from 'node:fs'
import { beforeAll, expect, test } from 'vitest'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { scratch } from './scratch.ts'

const home = scratch()
const env = {
  HOME: home.folder,
  XDG_CONFIG_HOME: home.path('.config'),
  XDG_DATA_HOME: home.path('.data'),
  ZDOTDIR: home.folder,
  PATH: `${home.path('.bin')}:${process.env.PATH}`,
  TERM: 'dumb',
}

/**
 * Types a line, Tab and Enter into a shell on a terminal, and prints what the shell then ran. It
 * waits for the shell's end, because a shell then writes its history into the home folder.
 */
const TYPIST = `
zmodload zsh/zpty
zpty shell "$1"
zpty -r shell seen '*ready>*'
zpty -w shell "$2"$'\\t'
zpty -r shell seen '*ran:*:end*'
zpty -w shell exit
zpty -r shell > /dev/null
print -r -- "\${\${seen##*ran:}%%:end*}"
`

/** Answers Tab as the command does, and shows any other command line in place of running it. */
const SHOWING = `countersign() {
  if [[ $1 == __complete ]]; then command countersign "$@"; else local IFS=,; echo ran:"$*":end; fi
}
PS1='ready>'
`
const FISH = `function countersign
  if test $argv[1] = __complete; command countersign $argv; else; echo "ran:"(string join , -- $argv)":end"; end
end
function fish_prompt; echo 'ready>'; end
`

beforeAll(() => {
  home.write({ '.bin/.keep': '' })
  symlinkSync(`${ROOT}/dist/cli/countersign.mjs`, home.path('.bin/countersign'))
  const script = (shell: string) => home.output(home.path('.bin/countersign'), 'completion', shell)
  const compinit = 'autoload -U compinit; compinit -u -D'
  home.write({
    '.bashrc': `eval "$(countersign completion bash)"\n${SHOWING}`,
    '.zshrc': `${compinit}\neval "$(countersign completion zsh)"\n${SHOWING}`,
    '.other/.zshrc': `fpath=(~/.zfunc $fpath)\n${compinit}\n${SHOWING}`,
    '.zfunc/_countersign': script('zsh'),
    '.config/fish/completions/countersign.fish': script('fish'),
    '.config/fish/config.fish': FISH,
    // Without this folder, fish starts a long job that reads all manual pages.
    '.data/fish/generated_completions/.keep': '',
    '.cache/fish/generated_completions/.keep': '',
    'my config.yaml': '',
    'out.txt': '',
    'output/policy.yaml': '',
  })
})

describeVariants([
  ['bash', 'bash --noprofile -i'],
  ['zsh', 'zsh -d -i'],
  ['zsh with the script in fpath', 'ZDOTDIR=~/.other zsh -d -i'],
  ['fish', 'fish -i'],
])('in %s, Tab completes', (_, shell) => {
  test.each([
    ['a command', 'webh', /^webhooks$/],
    ['a subcommand', 'tokens rot', /^tokens,rotate$/],
    ['an option', 'scan --fail', /^scan,--fail-on-warn$/],
    ['a choice', 'lint -o sa', /^lint,-o,sarif$/],
    ['a choice after =', 'lint --output=sa', /^lint,--output=sarif$/],
    ['an option after an image', 'verify localhost:5000/api:1 --attes', /:1,--attestor$/],
    ['a file with a space', 'build --config my', /^build,--config,my config.yaml$/],
    ['a file after =', 'build --config=my', /^build,--config=my config.yaml$/],
    ['a file in a folder', 'lint output/p', /^lint,output\/policy.yaml$/],
    ['a folder, and no file', 'build --out ou', /^build,--out,output\/?$/],
    ['no file for a name', 'build --cluster my', /^build,--cluster,my$/],
  ])('%s', (_, typed, ran) => {
    const args = ['30', 'zsh', '-fc', TYPIST, 'typist', shell, `countersign ${typed}`]
    expect(succeeded(home.run('timeout', args, env)).stdout.trim()).toMatch(ran)
  })
})
