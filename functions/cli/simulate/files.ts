import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { fileReason } from '#functions/disk/file-reason.ts'
import type { TextFile } from '#functions/disk/read.ts'
import { stringAt } from '#shared/chain/fields.ts'
import { readObjects } from '#shared/chain/input/objects.ts'
import type { InputFault, InputObject } from '#shared/chain/source.ts'
import { badInput, refuseFaults } from '../common/faults.ts'
import { readInput, refuseStdinTwice } from '../common/input.ts'
import type { Io } from '../common/io.ts'
import { HIDDEN } from './mask.ts'
import type { SimulateOptions } from './options.ts'

export type GivenObjects = Record<'manifests' | 'old' | 'cluster', InputObject[]>

/** Reads the objects that the command line names. Throws `CONFIG_INVALID` with the faults of all files. */
export async function readGiven(
  io: Io,
  options: SimulateOptions,
  notes: Set<string>,
): Promise<GivenObjects> {
  const { filename, old = [], with: held = [], answers, patch, body } = options
  refuseStdinTwice([...filename, ...old, ...held, answers, patch, body])
  const reader = new ObjectReader(io, [...filename, ...old, ...held, answers, options.record])
  const given = {
    manifests: await reader.read(filename),
    old: await reader.read(old),
    cluster: await reader.read(held),
  }
  refuseFaults(reader.faults)
  if (given.manifests.length === 0) throw badInput(`-f ${filename.join(', ')}: no objects`)
  if (old.length > 0 && given.old.length === 0)
    throw badInput(`--old ${old.join(', ')}: no objects`)
  if (reader.skipped.length > 0)
    notes.add(`left out, since they are not manifests: ${reader.skipped.join(', ')}`)
  if (endsWithConfiguration(given.manifests))
    notes.add(
      'webhooks and policies in -f do not judge the objects before them: use --with for that',
    )
  return given
}

/** True for `-f pod.yaml -f webhooks.yaml`, where the second `-f` is probably a mistake. */
function endsWithConfiguration(manifests: readonly InputObject[]): boolean {
  const configures = manifests.map(({ object }) =>
    stringAt(object, 'apiVersion').startsWith('admissionregistration.k8s.io/'),
  )
  return configures.at(-1) === true && configures.includes(false)
}

class ObjectReader {
  readonly faults: InputFault[] = []
  readonly skipped: string[] = []
  readonly #io: Io
  /** A folder does not bring in these files again: in `-f pod.yaml .`, the Pod is not stored yet. */
  readonly #taken: Set<string>

  constructor(io: Io, named: readonly (string | undefined)[]) {
    this.#io = io
    this.#taken = new Set(named.flatMap((file) => (file ? [path.resolve(file)] : [])))
  }

  async read(paths: readonly string[]): Promise<InputObject[]> {
    const found: InputObject[][] = []
    for (const each of paths) {
      const isFolder = (await stat(each).catch(() => undefined))?.isDirectory()
      found.push(isFolder ? await this.#folder(each) : await this.#file(each))
    }
    return found.flat()
  }

  async #file(name: string): Promise<InputObject[]> {
    const input = await readInput(this.#io, name)
    // A kubectl that failed prints nothing, and an empty cluster would admit everything.
    if (input.text.trim() === '') throw badInput(`${input.file} is empty`)
    return this.#objectsOf(input)
  }

  async #folder(folder: string): Promise<InputObject[]> {
    const found: InputObject[][] = []
    const files = await filesBelow(folder)
    if (files.length === 0) throw badInput(`${folder} has no .yaml, .yml or .json file`)
    for (const file of files) {
      if (this.#taken.has(path.resolve(file))) continue
      this.#taken.add(path.resolve(file))
      const input = await readInput(this.#io, file)
      if (isManifest(input)) found.push(this.#objectsOf(input))
      else this.skipped.push(file)
    }
    return found.flat()
  }

  #objectsOf({ file, text }: TextFile): InputObject[] {
    const { objects, faults } = readObjects(file, text)
    this.faults.push(...(/kind\W+Secret\b/.test(text) ? faults.map(withoutQuote) : faults))
    return objects
  }
}

/** The parser quotes what it cannot read, such as an unquoted password that starts with `*` or `!`. */
function withoutQuote({ message, place }: InputFault): InputFault {
  return { message: message.replace(/[*!&|>]\S+|(?<=: )".*/g, HIDDEN), place }
}

/** Folders also hold the settings of tools. A damaged manifest must still count, and be reported. */
function isManifest({ file, text }: TextFile): boolean {
  const isForTool = /^(kustomization|Chart|kyverno-test)\./.test(path.basename(file))
  return !isForTool && /apiVersion|^kind:/im.test(text)
}

/** In the order of names. Links to folders are not followed, since they can form a circle. */
async function filesBelow(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch((thrown: unknown) => {
    throw badInput(`cannot read ${folder}: ${fileReason(thrown)}`)
  })
  const files: string[][] = []
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const file = path.join(folder, entry.name)
    if (entry.name.startsWith('.') || entry.name === 'node_modules') continue
    if (entry.isDirectory()) files.push(await filesBelow(file))
    else if (/\.(ya?ml|json)$/i.test(file) && !entry.isFIFO()) files.push([file])
  }
  return files.flat()
}
