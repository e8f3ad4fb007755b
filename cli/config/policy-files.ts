import { stat } from 'node:fs/promises'
import { fileReason } from '#cli/files/file-reason.ts'
import { countErrors, readText, type TextFile, unreadable } from '#cli/files/read.ts'
import { listFiles } from '#cli/files/walk.ts'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import { fileNote, POLICY_NAME, warnAboutSkippedFiles } from './left-out.ts'

/**
 * In a ConfigMap volume, each file is a link into `..data`, which links to a dated folder. Reading
 * those too would load every policy three times.
 */
const KUBELET_FOLDER = /^\.\.(data(_tmp)?|\d{4}(_\d\d){5}\.\d+)$/

/** The files that were read, with warnings about empty and skipped ones. */
export interface PolicyFolder {
  files: TextFile[]
  /** The paths of the entries that were not read. */
  others: readonly string[]
  notes: PolicyError[]
}

/** Shows the user a warning about a file of the policy folder. */
export type ReportNote = (note: PolicyError) => void

/** A warning as a sentence that starts with its place. */
export function formatNote(note: PolicyError): string {
  return `${toDiagnostic(note).path} ${note.message}`
}

/** The files of `readPolicyFolder`. Its warnings come first, since they may explain an error. */
export async function readPolicyFiles(where: string, tell: ReportNote): Promise<TextFile[]> {
  const { files, notes } = await readPolicyFolder(where)
  for (const note of notes) tell(note)
  return files
}

/** Reads one file, or all `.yaml`, `.yml` and `.json` files below a folder, sorted by name. */
export async function readPolicyFolder(where: string): Promise<PolicyFolder> {
  try {
    if ((await stat(where)).isFile())
      return withNotes([await readText(where, 'POLICY_INVALID')], [], [])
    const { wanted, others } = listPolicyFolder(where)
    const leftOut = await warnAboutSkippedFiles(others)
    return withNotes(await readAll(where, wanted), others, leftOut)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) throw thrown
    throw unreadable(where, 'POLICY_INVALID', thrown)
  }
}

/** The paths below a folder, sorted: those with the name of a policy file, and the others. */
export function listPolicyFolder(folder: string) {
  const files = listFiles(folder, {
    skips: ({ name }) => KUBELET_FOLDER.test(name),
    links: 'refuse loops',
    listsFolders: true,
    code: 'POLICY_INVALID',
  }).sort()
  return {
    wanted: files.filter((file) => POLICY_NAME.test(file)),
    others: files.filter((file) => !POLICY_NAME.test(file)),
  }
}

/** A failed export or an unsaved editor leaves an empty file where a policy is expected. */
function withNotes(
  files: TextFile[],
  others: string[],
  leftOut: readonly PolicyError[],
): PolicyFolder {
  const empty = files.filter(({ text }) => text.trim() === '')
  const notes = empty.map(({ file }) => fileNote(file, 'is empty: it contains no policy'))
  return { files, others, notes: [...leftOut, ...notes] }
}

/** Reads the named files of a folder. Throws `POLICY_INVALID` listing all that are unreadable. */
async function readAll(folder: string, wanted: readonly string[]): Promise<TextFile[]> {
  const errors: Diagnostic[] = []
  const files: TextFile[] = []
  for (const file of wanted) {
    try {
      const found = await stat(file)
      // Reading a FIFO would block until something writes to it.
      if (!found.isFile() && !found.isDirectory()) throw new Error('is not a file')
      files.push(await readText(file, 'POLICY_INVALID'))
    } catch (thrown) {
      // Unwrap our own error, whose message would repeat the path.
      const cause = thrown instanceof AdmissionError ? (thrown.cause ?? thrown) : thrown
      errors.push({ path: file, message: fileReason(cause) })
    }
  }
  if (errors.length === 0) return files
  throw new AdmissionError('POLICY_INVALID', `${folder}: ${countErrors(errors)}`, { errors })
}

/** Converts a policy error to a diagnostic whose path is `file:line:column`. */
export function toDiagnostic({
  file,
  line,
  column,
  path: where,
  message,
}: PolicyError): Diagnostic {
  const place = line > 0 ? `${file}:${line}:${column}` : file
  return { path: place, field: where || undefined, message }
}
