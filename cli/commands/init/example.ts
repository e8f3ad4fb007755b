import { readFile } from 'node:fs/promises'
import path from 'node:path'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { print } from '#cli/common/output/print.ts'
import { packageRoot } from '#cli/common/package.ts'
import { CONFIG_FILE, README_FILE } from './files.ts'
import type { InitOptions } from './options.ts'
import { listFiles } from './pack.ts'
import { renderSchemaLine } from './schema-line.ts'
import { writeNew } from './write.ts'

export const EXAMPLES = ['key', 'keyless', 'attestation', 'github', 'pipeline', 'notary', 'cache']

/** Copies an example out of the package, whose place depends on how it was installed. */
export async function copyExample(
  io: Io,
  folder: string,
  example: string,
  output: InitOptions['output'],
): Promise<ExitCode> {
  const source = path.join(packageRoot(), 'examples', example)
  const names = await listFiles(source, '.')
  const files = await Promise.all(
    names.map(async (each) => {
      const [name, text] = [path.normalize(each), await readFile(path.join(source, each))]
      return { name, text: name === CONFIG_FILE ? renderSchemaLine(false) + text.toString() : text }
    }),
  )
  await writeNew(folder, files)
  const data = { files: names.map((name) => path.join(folder, name)) }
  print(
    io,
    output,
    data,
    () => `wrote the example "${example}"; ${path.join(folder, README_FILE)} explains it\n`,
  )
  return 0
}
