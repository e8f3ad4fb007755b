import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { ScanFile } from '#shared/scan/input.ts'
import type { ScanNotice } from '#shared/scan/report.ts'
import type { ScanImageOptions } from '../images/types.ts'
import { isToolFile } from '../sources/known.ts'
import type { LibraryContents } from './contents.ts'
import { readLocalLibrary } from './local.ts'
import { parseLibrarySource } from './source.ts'

type Options = Pick<ScanImageOptions, 'registry' | 'images'>

/** Loads the files of every `--library`. Throws `CONFIG_INVALID` if one cannot be loaded. */
export async function loadLibraries(
  io: Io,
  references: readonly string[],
  options: Options,
): Promise<{ files: ScanFile[]; notices: ScanNotice[] }> {
  const libraries: ScanFile[][] = []
  const notices: ScanNotice[] = []
  for (const reference of new Set(references)) {
    const { files: found, unread = [] } = await getFiles(io, reference, options).catch(
      (thrown: unknown) => {
        const reason = thrown instanceof AdmissionError ? thrown.message : fileReason(thrown)
        throw badInput(`--library ${reference}: ${reason}`)
      },
    )
    const files = found.filter(({ name, text }) => !isToolFile(path.basename(name), text))
    if (files.every(({ text }) => text.trim() === ''))
      throw badInput(`--library ${reference}: it contains no YAML or JSON`)
    libraries.push(files)
    const source = parseLibrarySource(reference)
    if (source.kind === 'artifact' || source.digest !== undefined)
      notices.push({ type: 'info', message: `library ${reference} matches its digest` })
    if (unread.length > 0) {
      const message = `library ${reference}: skipped ${unread.join(', ')} (not .yaml, .yml or .json, nor a tar archive with any)`
      notices.push({ type: 'info', message })
    }
  }
  return { files: libraries.flat(), notices }
}

async function getFiles(io: Io, reference: string, options: Options): Promise<LibraryContents> {
  const source = parseLibrarySource(reference)
  if (source.kind === 'path')
    return { files: await readLocalLibrary(io, source.path, source.digest) }
  const { pullLibrary } = await import('./artifact.ts')
  return pullLibrary(io, source.reference, options)
}
