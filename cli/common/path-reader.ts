import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import path from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { resolveRealPath } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import { listFiles, type WalkOptions } from '#cli/files/walk.ts'
import { KIB } from '#shared/limits/units.ts'
import { badInput } from './errors.ts'
import { MANIFEST_NAME, readInput, refuseStdinTwice } from './input.ts'
import type { Io } from './io.ts'
import { examineGiven } from './policy-folder/given.ts'
import { acceptFolder } from './policy-folder/load.ts'

/** The first line of what `--record` writes. */
export const RECORDING_HEADER = '# Replay with: countersign simulate --answers\n'

/** Enough to get past a licence header. */
const PEEKED_BYTES = 4 * KIB

/** Turns the paths of one command line into texts: files, folders and `-`. */
export class PathReader {
  /** Every file that was named or taken from a folder, by its absolute path. */
  readonly inputs: Set<string>
  readonly #io: Io
  readonly #skipped = new Set<string>()
  readonly #misnamed = new Set<string>()

  /** Folders skip the `named` files: in `-f pod.yaml .`, the Pod is not stored yet. */
  constructor(io: Io, named: readonly (string | undefined)[]) {
    this.#io = io
    refuseStdinTwice(named)
    this.inputs = new Set(named.flatMap((file) => (file ? [path.resolve(file)] : [])))
  }

  /** Notes about the files that were skipped. */
  get notes(): string[] {
    const reasons = {
      'they are not manifests': this.#skipped,
      'only .yaml, .yml and .json files are read from a folder': this.#misnamed,
    }
    return Object.entries(reasons).flatMap(([reason, files]) =>
      files.size > 0 ? `left out, since ${reason}: ${[...files].join(', ')}` : [],
    )
  }

  /**
   * Yields the manifests. Throws `CONFIG_INVALID`, or `POLICY_INVALID` if a cluster would get other
   * policies than the files have.
   */
  async *read(paths: readonly string[]): AsyncGenerator<TextFile> {
    const isRead = (real: string) => [...this.inputs].some((each) => resolveRealPath(each) === real)
    for (const each of paths) {
      const isFolder = (await stat(each).catch(() => undefined))?.isDirectory()
      const read = isFolder ? await this.#readFolder(each) : [await readInput(this.#io, each)]
      const where = isFolder ? each : (read[0]?.file ?? each)
      const examined = await examineGiven(where, read, { isRead })
      const isLoaded = examined ? acceptFolder(where, examined) : () => true
      for (const input of read) {
        if (isFolder && !isManifest(input)) this.#skipped.add(input.file)
        else if (isLoaded(input.file)) yield input
      }
    }
  }

  async #readFolder(folder: string): Promise<TextFile[]> {
    const files = listFiles(folder, WALK)
    if (!files.some((file) => MANIFEST_NAME.test(file)))
      throw badInput(`${folder} has no .yaml, .yml or .json file`)
    const read: TextFile[] = []
    for (const file of files.filter((each) => !this.inputs.has(path.resolve(each)))) {
      if (MANIFEST_NAME.test(file)) {
        const input = await readInput(this.#io, file)
        if (input.text.startsWith(RECORDING_HEADER)) continue
        this.inputs.add(path.resolve(file))
        read.push(input)
      } else if (await startsLikeManifest(file)) this.#misnamed.add(file)
    }
    return read
  }
}

/** Folders also contain tool settings. A damaged manifest must still be read and reported. */
function isManifest({ file, text }: TextFile): boolean {
  const isForTool = /^(kustomization|Chart|kyverno-test)\./.test(path.basename(file))
  return !isForTool && /apiVersion|^kind:/im.test(text)
}

async function startsLikeManifest(file: string): Promise<boolean> {
  const found = await stat(file).catch(() => undefined)
  if (!found?.isFile() || file.endsWith('.md')) return false
  const start = await textOf(createReadStream(file, { end: PEEKED_BYTES })).catch(() => '')
  // Without its zero bytes and its byte order mark, UTF-16 reads as ASCII.
  return /^(apiVersion|[ {]*"apiVersion"):/m.test(start.replaceAll(/[^\n -~]/g, ''))
}

/** Links to folders are not followed, since they would submit an object twice. */
const WALK: WalkOptions = {
  skips: (entry) => entry.name.startsWith('.') || entry.name === 'node_modules' || entry.isFIFO(),
  links: 'list',
  code: 'CONFIG_INVALID',
}
