import { randomUUID } from 'node:crypto'
import { mkdir, readdir, readFile, realpath, rename, rm, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { missingFolders, removeAll } from '#cli/files/folders.ts'

/** A function bundle to be written: its output folder and files. */
export interface NewBundle {
  folder: string
  files: readonly { name: string; contents: Uint8Array | string }[]
}

/** A file to be written beside the bundles. */
export interface NewFile {
  file: string
  contents: string
}

/** The file names a build writes. A folder with anything else in it holds the user's own files. */
const BUNDLE_FILE = /\.(mjs|mjs\.LEGAL\.txt)$|^package-lock\.json$/

/** Throws `CommandError` unless the path is free or holds only an earlier function bundle. */
export async function assertReplaceable(folder: string): Promise<void> {
  const other = await foreignIn(folder)
  if (other === undefined) return
  const message = `${folder} ${other}: choose another folder with --out, or remove it`
  throw new CommandError(message)
}

/** Throws `CommandError` unless the path is free or holds the requirements of an earlier build. */
export async function assertRequirementsReplaceable(file: string): Promise<void> {
  const there = await stat(file).catch(() => undefined)
  if (there === undefined) return
  if (there.isFile() && /"countersign": *"/.test(await readFile(file, 'utf8'))) return
  const message = `${file} was not written by a build: choose another folder with --out, or remove it`
  throw new CommandError(message)
}

/** Removes a function bundle of an earlier build; leaves a path with other content alone. */
export async function removeBundle(folder: string): Promise<void> {
  if ((await foreignIn(folder)) === undefined) await rm(folder, { recursive: true, force: true })
}

/** Why the path is not a function bundle; undefined if it is one or does not exist. */
async function foreignIn(folder: string): Promise<string | undefined> {
  const there = await stat(folder).catch(() => undefined)
  if (there === undefined) return undefined
  if (!there.isDirectory()) return 'is a file'
  const entries = await readdir(folder, { withFileTypes: true })
  const other = entries.find((entry) => !entry.isFile() || !BUNDLE_FILE.test(entry.name))
  return other && `contains ${other.name}, which is not part of a bundle`
}

/** Replaces earlier function bundles with these, and rolls all back if one cannot be written. */
export async function replaceBundles(bundles: readonly (NewBundle | NewFile)[]): Promise<void> {
  const begun: string[] = []
  const undoSteps: (() => Promise<void>)[] = []
  const replaced: string[] = []
  try {
    const places: { from: string; to: string }[] = []
    for (const bundle of bundles) {
      const place = 'file' in bundle ? bundle.file : bundle.folder
      begun.push(...(await missingFolders(path.dirname(place))))
      // Write through a symlink instead of replacing it.
      const to = await realpath(place).catch(() => place)
      const from = `${to}.${randomUUID()}.tmp`
      begun.push(from)
      await write(bundle, from)
      places.push({ from, to })
    }
    for (const { from, to } of places) {
      const old = `${from}.old`
      if (await moved(to, old)) {
        undoSteps.push(() => rename(old, to))
        replaced.push(old)
      }
      await rename(from, to)
      undoSteps.push(() => rename(to, from))
    }
  } catch (thrown) {
    for (const undo of undoSteps.reverse()) await undo()
    await removeAll(begun)
    throw thrown
  }
  await removeAll(replaced)
}

async function write(bundle: NewBundle | NewFile, to: string): Promise<void> {
  await mkdir('file' in bundle ? path.dirname(to) : to, { recursive: true })
  if ('file' in bundle) return writeFile(to, bundle.contents)
  for (const { name, contents } of bundle.files) await writeFile(path.join(to, name), contents)
}

/** Moves a folder or file, if there is one. */
async function moved(from: string, to: string): Promise<boolean> {
  try {
    await rename(from, to)
    return true
  } catch (thrown) {
    if ((thrown as { code?: string }).code === 'ENOENT') return false
    throw thrown
  }
}
