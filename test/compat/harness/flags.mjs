// Checks that commands, flags and their values are still parsed, without running any command.
import { check, getRecorded, shorten } from './checks.mjs'
import { countersign, isRecording, runMany, words } from './workspace.mjs'

/** With two unknown flags, a switch that has begun to take a value shows, and still starts nothing. */
const UNKNOWN = ['--compat-unknown', '--compat-second']

/** A value for a flag without choices: that of the first pattern which its line in the help matches. */
const SAMPLES = [
  [/namespace\/name/, 'a/b'],
  [/key=value|name=answer/, 'a=allow'],
  [/ [<[].*(duration|time)/, '10s'],
  [/<logins>/, 'controller,events,api,pull-secrets'],
  [/chart-host/, 'localhost:5000'],
  [/connaisseur/, '3.3'],
  [/kyverno/, '1.18'],
  [/ [<[].*version/, '1.34'],
  [/./, '1'],
]

/** `--record` reads the flags from the help. */
export async function checkFlags() {
  const commands = getRecorded('commands')
  if (isRecording) Object.assign(commands, Object.fromEntries(await readCommands([[]])))
  const runs = Object.entries(commands).flatMap(([command, { base, flags }]) =>
    ['', ...flags].map((flag) => ({
      command,
      flag,
      parameters: [...base, ...(flag ? words(flag) : []), ...UNKNOWN],
    })),
  )
  const answers = await runMany(runs.map(({ parameters }) => parameters))
  for (const command of Object.keys(commands)) {
    await check(`flags of ${command}`, async () => {
      const wrong = []
      for (const [index, run] of runs.entries()) {
        if (run.command !== command || isParsed(answers[index]) || wrong.length > 3) continue
        const alone = await countersign(run.parameters)
        if (!isParsed(alone))
          wrong.push(`${run.flag || command}: ${shorten(alone.err || alone.out)}`)
      }
      return wrong
    })
  }
}

function isParsed(answer) {
  return (
    answer?.code === 2 && answer.err.includes(UNKNOWN[0]) && !/unknown command/.test(answer.err)
  )
}

/** These commands and all below them, as `[name, { base, flags }]`. */
async function readCommands(level) {
  if (level.length === 0) return []
  const answers = await runMany(
    level.flatMap((command) => [
      [...command, '--help'],
      [...command, ...UNKNOWN],
    ]),
  )
  const [found, below] = [[], []]
  for (const [index, command] of level.entries()) {
    const [name, help] = [command.join(' '), answers[2 * index].out]
    const base = [...command, ...listRequired(command, answers[2 * index + 1].err)]
    if (name) found.push([name, { base, flags: readFlags(help) }])
    // The program lists its commands under several headings, between its options and `help`.
    const list = (
      name ? /^Commands:\n((?: {2}.*\n)+)/m : /^Options:\n.*?\n\n(.*?)^ {2}help /ms
    ).exec(help)?.[1]
    below.push(
      ...(list?.match(/(?<=^ {2})(?!help)[\w-]+/gm) ?? []).map((each) => [...command, each]),
    )
  }
  return [...found, ...(await readCommands(below))]
}

/** A refusal names only the first missing flag, but `attest` needs two, and `deploy` a known value. */
function listRequired([name], refusal) {
  if (name === 'deploy') return ['--target=aws']
  const first = /required option '(?:-\w, )?(--[\w-]+)/.exec(refusal)
  return [...(first ? [`${first[1]}=1`] : []), ...(name === 'attest' ? ['--type=custom'] : [])]
}

function readFlags(help) {
  const options = help.matchAll(
    /^ {2}(-[\w-]+(?:, -[\w-]+)?)(?: ([<[]\S+))? {2,}(.*(?:\n {6,}.*)*)/gm,
  )
  return [...options].flatMap(([, names, value, text]) => {
    const choices = /\(choices:((?:\s+"[^"]*",?)+)/.exec(text)?.[1].match(/[^\s",]+/g)
    const [, sample] = SAMPLES.find(([pattern]) => pattern.test(`${names} ${value}`))
    const values = value === undefined ? [] : (choices ?? [sample])
    return names
      .split(', ')
      .filter((name) => !/^(-h|--help|-V|--version)$/.test(name))
      .flatMap((name) => [
        ...(value?.startsWith('<') ? [] : [name]),
        ...values.map((each) => `${name}${name.startsWith('--') ? '=' : ' '}${each}`),
      ])
  })
}
