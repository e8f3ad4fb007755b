import { createReadStream } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import { readBoundedBytes, STDIN } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import {
  isLibraryFile,
  type LibraryContents,
  type LibrarySource,
  parseLibrarySource,
  TOO_LARGE,
  toLibraryFile,
} from '#cli/common/library/source.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { isStrayFile, isToolFile } from '#cli/files/tool-files.ts'
import { listFiles } from '#cli/files/walk.ts'
import { PassedOver } from '#cli/sources/omissions.ts'
import { isDigest, sha256Digest } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_LIBRARY_BYTES } from '#shared/limits/scan.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import type { ScanNotice } from '#shared/tools/scan/report.ts'
import type { ScanProjectOptions } from '../options.ts'

type Options = Pick<ScanProjectOptions, 'registry' | 'verifyImages'> & {
  verbose?: boolean | undefined
}

/** Loads the files of every `--library`. Throws `CONFIG_INVALID` if one cannot be loaded. */
export async function loadLibraries(
  io: Io,
  references: readonly string[],
  options: Options,
): Promise<{ files: ScanFile[]; notices: ScanNotice[] }> {
  const libraries: ScanFile[][] = []
  const notices: ScanNotice[] = []
  const builtins: string[] = []
  for (const reference of new Set(references)) {
    const source = parseLibrarySource(reference)
    if (source.kind === 'builtin') {
      builtins.push(source.name)
      continue
    }
    const { files: found, unread = [] } = await getFiles(io, source, options).catch(
      (thrown: unknown) => {
        const reason = thrown instanceof AdmissionError ? thrown.message : fileReason(thrown)
        throw badInput(`--library ${reference}: ${reason}`)
      },
    )
    const isOther = found.length === 1 ? isToolFile : isStrayFile
    const others = new Set(found.filter(({ name, text }) => isOther(path.basename(name), text)))
    const files = found.filter((each) => !others.has(each))
    if (files.every(({ text }) => text.trim() === ''))
      throw badInput(`--library ${reference}: it contains no YAML or JSON`)
    libraries.push(files)
    if (source.kind === 'artifact' || source.digest !== undefined)
      notices.push({ type: 'info', message: `library ${reference} matches its digest` })
    const omissions = new PassedOver()
    for (const { name } of others) omissions.pass('not manifests', name)
    notices.push(...omissions.notices(options.verbose === true))
    if (unread.length > 0) {
      const message = `library ${reference}: skipped ${unread.join(', ')} (not .yaml, .yml or .json, nor a tar archive with any)`
      notices.push({ type: 'info', message })
    }
  }
  if (builtins.length > 0)
    libraries.push((await import('./builtin.ts')).readBuiltinLibraries(builtins))
  return { files: libraries.flat(), notices }
}

async function getFiles(
  io: Io,
  source: Exclude<LibrarySource, { kind: 'builtin' }>,
  options: Options,
): Promise<LibraryContents> {
  if (source.kind === 'path')
    return { files: await readLocalLibrary(io, source.path, source.digest) }
  const { pullLibrary } = await import('./artifact.ts')
  return pullLibrary(io, source.reference, options)
}

/** The files of a library on disk or on standard input. Throws if they cannot be read or have another digest. */
async function readLocalLibrary(
  io: Io,
  where: string,
  pin: string | undefined,
): Promise<ScanFile[]> {
  if (pin !== undefined && !isDigest(pin.toLowerCase()))
    throw badInput('a digest must be "sha256:" followed by 64 hexadecimal digits')
  if (where !== '-' && (await stat(where)).isDirectory()) {
    if (pin !== undefined) throw badInput('a folder has no digest: pin a file or an OCI artifact')
    return folderFiles(where)
  }
  const bytes = await readBoundedBytes(
    where === '-' ? io.input : createReadStream(where),
    MAX_LIBRARY_BYTES,
  )
  const digest = pin && (await sha256Digest(bytes))
  if (digest !== pin?.toLowerCase()) throw badInput(`the file has another digest, ${digest}`)
  return [toLibraryFile(where === '-' ? STDIN : where, bytes)]
}

async function folderFiles(folder: string): Promise<ScanFile[]> {
  const files: ScanFile[] = []
  let size = 0
  const all = listFiles(folder, { skips: () => false, links: 'skip loops', code: 'CONFIG_INVALID' })
  for (const file of all.filter((each) => isLibraryFile(path.relative(folder, each))).sort()) {
    const found = await stat(file)
    if (!found.isFile()) continue
    size += found.size
    if (size > MAX_LIBRARY_BYTES) throw badInput(TOO_LARGE)
    files.push(toLibraryFile(file, await readFile(file)))
  }
  return files
}
