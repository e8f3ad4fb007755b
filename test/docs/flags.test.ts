import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { COMMAND_GROUPS } from '#cli/commands.ts'
import { addFormerSpellings, RenamedOption } from '#cli/common/renamed-option.ts'
import { countersign, recorder } from '#test/cli/harness.ts'
import { readPage } from './pages.ts'

function loadCommands(): Promise<Command[]> {
  const cli = { io: recorder().io, action: () => async () => {} }
  const entries = Object.values(COMMAND_GROUPS).flatMap((group) => Object.values(group))
  return Promise.all(entries.map(async ([, load]) => (await load())(cli)))
}

/** The code in each row of the table under a heading of the reference. */
function readRows(heading: string): string[][][] {
  const sections = readPage('docs/reference/commands.md').split(/^## /m)
  const rows = sections.find((each) => each.startsWith(heading))!.match(/(?<=^\| )`.*/gm)!
  return rows.map((row) => row.split(' | ').map((cell) => cell.match(/(?<=`)[\w-]+(?=`)/g) ?? []))
}

const uses = (await loadCommands()).flatMap((command) =>
  [command, ...command.commands]
    .flatMap(({ options }) => options)
    .filter(({ hidden }) => !hidden)
    .map((option) => ({ command: command.name(), option })),
)
const unique = <T>(values: T[]) => [...new Set(values)].sort()
/** `simulate` has it from kubectl, and `migrate` from the name of Kyverno's rules. */
const TWO_MEANINGS = '--validate'
const names = unique(uses.map(({ option }) => option.long)).filter((flag) => flag !== TWO_MEANINGS)
const flags = names.map((flag) => {
  const same = uses.filter(({ option }) => option.long === flag)
  return {
    flag,
    commands: unique(same.map(({ command }) => command)),
    options: same.map(({ option }) => option),
  }
})

// Whoever gives a flag to one more command has to add the command beside the flag's meaning.
test('the reference has one meaning for each shared flag, and names the commands that take it', () => {
  // `sign` and `attest` share one definition of their flags.
  const shared = flags.filter(
    ({ commands }) => commands.length > 1 && commands.join() !== 'attest,sign',
  )
  expect(
    readRows('Common options').map(([names, , commands]) => `${names?.at(-1)}: ${commands}`),
  ).toEqual(shared.map(({ flag, commands }) => `${flag}: ${commands}`))
})

test('a flag takes a value in all commands or in none, and has the same letter in all', () => {
  const mixed = flags.filter(
    ({ options }) =>
      unique(options.map((each) => `${each.short} ${each.required || each.optional}`)).length > 1,
  )
  expect(mixed.map(({ flag }) => flag)).toEqual([])
})

test('a letter stands for one flag', () => {
  const letters = flags.flatMap(({ options }) => options[0]?.short ?? [])
  expect(letters.sort()).toEqual(unique(letters))
})

const renamed = uses.flatMap(({ command, option }) =>
  option instanceof RenamedOption ? [[command, option.former.long!, option.long!] as const] : [],
)

test('the reference lists every former spelling', () => {
  expect(readRows('Former spellings').map((row) => row.flat())).toEqual([...renamed].sort())
})

test.each(renamed)('%s reads %s as %s, and does not offer it', async (name, former, current) => {
  const parse = async (...spellings: string[]) => {
    const command = (await loadCommands()).find((each) => each.name() === name)!
    addFormerSpellings(command)
    const rest = command.parseOptions(spellings.flatMap((flag, index) => [flag, `value-${index}`]))
    return { ...rest, values: command.opts() }
  }
  expect(await parse(former)).toEqual(await parse(current))
  expect(await parse(current, former)).toEqual(await parse(current, current))
  const { out } = await countersign(['__complete', name, '--'])
  expect(out).toContain(`\n${current}\t`)
  expect(out).not.toContain(`\n${former}\t`)
})
