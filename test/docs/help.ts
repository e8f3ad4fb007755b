import { countersign } from '#test/cli/harness.ts'

/** The `--help` of a command and of all below it, by names such as `countersign tokens new`. */
export async function helpTexts(
  words: readonly string[] = [],
): Promise<[name: string, help: string][]> {
  const { out } = await countersign([...words, '--help'])
  const listing = /^Commands:\n(.*?)\n\n/ms.exec(out)?.[1] ?? ''
  const names = (listing.match(/(?<=^ {2})[a-z-]+/gm) ?? []).filter((name) => name !== 'help')
  const below = await Promise.all(names.map((name) => helpTexts([...words, name])))
  return [[['countersign', ...words].join(' '), out.trimEnd()], ...below.flat()]
}
