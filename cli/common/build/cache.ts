import { readdirSync, readFileSync, type Stats, statSync } from 'node:fs'
import path from 'node:path'
import { type BuildOptions, build, type Metafile, version } from 'esbuild'
import { writeWhole } from '#cli/files/write.ts'

/** What esbuild made, in memory. */
export interface Compiled {
  files: readonly { path: string; text: string }[]
  outputs: Metafile['outputs']
}

interface Entry extends Compiled {
  key: string
  /** The files that esbuild bundled. */
  inputs: string[]
  /** The state of all files that decided the result. */
  stamp: string
}

/** Some file systems record times in steps of up to this many milliseconds. */
const FILE_TIME_STEP_MS = 2000

/**
 * Runs esbuild, or returns its last result under this name if neither the options nor any file that
 * decides it have changed. A plugin's name must tell all that the plugin adds.
 *
 * The result is code to deploy, so it is kept with the sources and not in the user's cache folder:
 * whoever can change it can change the sources too. A folder that cannot be written only costs time.
 */
export async function compileCached(
  name: string,
  options: BuildOptions & { absWorkingDir: string },
  now: () => number = Date.now,
): Promise<Compiled> {
  const root = options.absWorkingDir
  const file = path.join(root, 'node_modules/.cache/countersign', `${name}.json`)
  const key = JSON.stringify([version, options])
  const kept = readEntry(file, key)
  if (kept) return kept

  const start = now()
  const { outputFiles, metafile } = await build({ ...options, metafile: true, write: false })
  const files = outputFiles.map((each) => ({ path: each.path, text: each.text }))
  const inputs = Object.keys(metafile.inputs).map((input) => path.resolve(root, input))
  const { stamp, changedAt } = describeFiles(inputs)
  const entry = { key, inputs, stamp, files, outputs: metafile.outputs }
  // A file that changed during the build may have been read before the change.
  if (changedAt < start - FILE_TIME_STEP_MS) {
    await writeWhole([{ file, content: JSON.stringify(entry) }]).catch(() => undefined)
  }
  return entry
}

function readEntry(file: string, key: string): Entry | undefined {
  return attempt(() => {
    const entry: Entry = JSON.parse(readFileSync(file, 'utf8'))
    const isCurrent = entry.key === key && entry.stamp === describeFiles(entry.inputs).stamp
    return isCurrent ? entry : undefined
  })
}

/** npm gives files a fixed modification time, so this goes by the time of change, which no program can set. */
function describeFiles(inputs: readonly string[]): { stamp: string; changedAt: number } {
  const found = [...inputs, ...listSettings(inputs)].flatMap((file): [string, Stats][] => {
    const stats = attempt(() => statSync(file, { throwIfNoEntry: false }))
    return stats ? [[file, stats]] : []
  })
  return {
    stamp: found.map(([file, { ino, size, ctimeMs }]) => [file, ino, size, ctimeMs]).join('\n'),
    changedAt: Math.max(...found.map(([, { ctimeMs }]) => ctimeMs)),
  }
}

/** The files that can change how an input is compiled, or where one of its imports leads. */
function listSettings(inputs: readonly string[]): string[] {
  const folders = new Set(inputs.map((file) => path.dirname(file)))
  for (const folder of folders) folders.add(path.dirname(folder))
  return [...folders].flatMap((folder) => [
    path.join(folder, 'tsconfig.json'),
    ...[folder, ...listPackages(path.join(folder, 'node_modules'))].map((each) =>
      path.join(each, 'package.json'),
    ),
  ])
}

function listPackages(folder: string): string[] {
  return (attempt(() => readdirSync(folder)) ?? []).flatMap((name) =>
    name.startsWith('@') ? listPackages(path.join(folder, name)) : [path.join(folder, name)],
  )
}

function attempt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
