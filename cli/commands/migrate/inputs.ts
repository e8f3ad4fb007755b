import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import { readBoundedBytes, refuseStdinTwice, STDIN } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import type { ProgressReporter } from '#cli/common/output/progress.ts'
import { TEST_FOLDER } from '#cli/common/policy-folder/tests.ts'
import { warnAboutSkippedFiles } from '#cli/config/left-out.ts'
import { listPolicyFolder } from '#cli/config/policy-files.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { isStream, statIfThere } from '#cli/files/paths.ts'
import { MAX_EXPORT_BYTES } from '#shared/limits/inputs.ts'
import { MIB } from '#shared/limits/units.ts'
import { counted } from '#shared/numbers.ts'
import { NO_PLACE } from '#shared/policy/document/places.ts'
import type { MigrationNote, Origin } from '#shared/tools/migrate/notes.ts'
import { eachOrigin } from './objects.ts'

/** A file to read, or `-` for standard input. */
export interface InputFile {
  name: string
  /** The path of the command line that led to it: its own name, or a folder above it. */
  typed: string
}

export interface Inputs {
  files: readonly InputFile[]
  /** The other entries of the folders. */
  others: readonly string[]
}

/** Expands the paths of the command line into files. Throws `CommandError`. */
export function listInputs(paths: readonly string[]): Inputs {
  refuseStdinTwice(paths)
  const files = new Map<string, InputFile>()
  const others: string[][] = []
  for (const typed of paths) {
    if (typed === '-' || !statIfThere(typed)?.isDirectory()) {
      files.set(typed, { name: typed, typed })
      continue
    }
    const listed = listPolicyFolder(typed)
    // These tests have policies and exceptions that no cluster gets.
    const isInput = (name: string) => !TEST_FOLDER.test(path.relative(typed, name))
    for (const name of listed.wanted.filter(isInput)) {
      // Reading a FIFO would block until something writes to it.
      if (isStream(statIfThere(name))) refuseUnreadable(name, 'is not a file')
      if (!files.has(name)) files.set(name, { name, typed })
    }
    others.push(listed.others.filter(isInput))
  }
  return { files: [...files.values()], others: others.flat() }
}

/** Reads the objects of the files. Whatever cannot be read is reported, as it may hide a policy. */
export async function readSources(io: Io, { files, others }: Inputs, progress: ProgressReporter) {
  const skipped = await warnAboutSkippedFiles(others)
  const notes = skipped.map(
    ({ code: _, ...note }): MigrationNote => ({ level: 'omitted', ...note }),
  )
  const origins: Origin[] = []
  for (const { name, typed } of files) {
    const file = name === '-' ? STDIN : name
    const text = await readExport(io, name).catch((thrown) => refuseUnreadable(file, thrown))
    if (!/\S/.test(text)) {
      if (name === '-')
        throw badInput(`${STDIN} is empty: the command before the pipe printed nothing`)
      const message = 'is empty: it contains no policy, so check the command that wrote it'
      notes.push({
        level: name === typed ? 'note' : 'omitted',
        file,
        ...NO_PLACE,
        path: '',
        message,
      })
    }
    for (const each of eachOrigin(file, text)) {
      if ('level' in each) notes.push(each)
      else origins.push(each)
      await progress(() => `reading: ${counted(origins.length, 'object')}, ${file}`)
    }
  }
  return { origins, notes }
}

async function readExport(io: Io, name: string): Promise<string> {
  const stats = name === '-' ? undefined : statIfThere(name)
  if (!stats?.isFile()) {
    const stream = name === '-' ? io.input : createReadStream(name)
    return decodeText(await readBoundedBytes(stream, MAX_EXPORT_BYTES))
  }
  if (stats.size > MAX_EXPORT_BYTES) throw new RangeError()
  return decodeText(await readFile(name))
}

const TOO_LARGE = `it has more than ${MAX_EXPORT_BYTES / MIB} MiB: split it, or export CustomResourceDefinitions without indentation, with "kubectl get --raw /apis/apiextensions.k8s.io/v1/customresourcedefinitions"`

function refuseUnreadable(name: string, thrown: unknown): never {
  const reason = thrown instanceof RangeError ? TOO_LARGE : fileReason(thrown)
  throw badInput(`cannot read ${name}: ${reason}`)
}
