import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { countedFaults } from '#functions/disk/faults.ts'
import { fileReason } from '#functions/disk/file-reason.ts'
import { readText, type TextFile } from '#functions/disk/read.ts'
import { AdmissionError, type Fault } from '#shared/errors.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { LoadedPolicies, PolicyFault } from '#shared/policy/types.ts'

const POLICY_FILE = /\.(ya?ml|json)$/

/** Reads one file, or all `.yaml`, `.yml` and `.json` files below a folder, sorted by name. */
export async function readPolicyFiles(where: string): Promise<TextFile[]> {
  try {
    if ((await stat(where)).isFile()) return [await readText(where, 'POLICY_INVALID')]
    const names = await readdir(where, { recursive: true })
    const files = names.filter((name) => POLICY_FILE.test(name)).sort()
    return await readAll(where, files)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) throw thrown
    throw new AdmissionError('POLICY_INVALID', `cannot read ${where}: ${fileReason(thrown)}`, {
      cause: thrown,
    })
  }
}

/** Reads the named files of a folder. Throws `POLICY_INVALID` listing all that are unreadable. */
async function readAll(folder: string, names: readonly string[]): Promise<TextFile[]> {
  const faults: Fault[] = []
  const files: TextFile[] = []
  for (const name of names) {
    const file = path.join(folder, name)
    try {
      const found = await stat(file)
      // Reading a FIFO would block until something writes to it.
      if (!found.isFile() && !found.isDirectory()) throw new Error('is no file')
      files.push(await readText(file, 'POLICY_INVALID'))
    } catch (thrown) {
      // Unwrap our own error, whose message would repeat the path.
      const cause = thrown instanceof AdmissionError ? (thrown.cause ?? thrown) : thrown
      faults.push({ path: file, message: fileReason(cause) })
    }
  }
  if (faults.length === 0) return files
  throw new AdmissionError('POLICY_INVALID', `${folder}: ${countedFaults(faults)}`, { faults })
}

/**
 * Loads the policies of a folder or file, with their warnings. Loading is all or nothing: throws
 * `POLICY_INVALID` with the `file:line:column` and path of every fault.
 */
export async function loadPolicyFolder(
  where: string,
  options: LoadOptions = {},
): Promise<LoadedPolicies> {
  const files = await readPolicyFiles(where)
  const named = files.map(({ file, text }) => ({ name: file, text }))
  const loaded = await loadPolicies(named, options)
  if (loaded.faults.length === 0) return loaded
  const faults = loaded.faults.map(toFault)
  throw new AdmissionError('POLICY_INVALID', `${where}: ${countedFaults(faults)}`, { faults })
}

/** Converts a policy fault to a Fault whose path is `file:line:column`. */
export function toFault({ file, line, column, path: where, message }: PolicyFault): Fault {
  const place = line > 0 ? `${file}:${line}:${column}` : file
  return { path: place, message: where === '' ? message : `${where}: ${message}` }
}
