import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { parse, stringify } from 'yaml'
import { PLACEHOLDER_HASH } from '#cli/config/schema/cluster.ts'
import { countersign } from '#test/cli/harness.ts'
import type { Block } from './pages.ts'

/** The project that the examples assume: what `init` writes for `prod-eu`, with the token in `prod-eu.token`. */
export async function exampleProject(folder: string) {
  const options = ['--cluster', 'prod-eu', '--endpoint', 'https://admission.shop.test']
  const { out } = await countersign(['init', folder, ...options, '-o', 'json'])
  await writeFile(path.join(folder, 'prod-eu.token'), JSON.parse(out).token)
  const config = path.join(folder, 'countersign.yaml')
  const initial = parse(await readFile(config, 'utf8'))
  const configWith = (text: string) =>
    stringify({
      ...initial,
      ...parse(text.replaceAll(PLACEHOLDER_HASH, initial.clusters[0].tokens[0])),
    })

  return {
    config,

    /** Saves a YAML block to the file that its first line names. A config keeps the initial sections that the block does not show. */
    async save({ heading, text }: Block): Promise<void> {
      const name = /^# (\S+\.yaml)\n/.exec(text)?.[1]
      if (name === undefined) {
        throw new Error(
          `the YAML under "${heading}" has to start with a line such as "# policies/a.yaml"`,
        )
      }
      const file = path.join(folder, name)
      await mkdir(path.dirname(file), { recursive: true })
      await writeFile(file, file === config ? configWith(text) : text)
      // `clusters add` would need a cluster, and `tokens new` gives a token in the same way.
      for (const { name, tokens } of file === config ? (parse(text).clusters ?? []) : [])
        if (!tokens) await countersign(['tokens', 'new', '--cluster', name, '--config', config])
    },
  }
}
