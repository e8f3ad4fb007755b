import {
  type PolicyFolder,
  type ReportNote,
  readPolicyFolder,
  toDiagnostic,
} from '#cli/config/policy-files.ts'
import { countErrors, type TextFile } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { ExceptionLimit } from '#shared/policy/compile/exception-limit.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { LoadedPolicies, PolicyError } from '#shared/policy/types.ts'
import { MAY_HAVE_VARIABLE } from '#shared/tools/scan/read/variables.ts'
import { GITOPS_NAME } from './contents.ts'
import type { FolderOptions, Selection } from './select.ts'

// Every command gets the files of a policy folder here, so that all agree on what it holds.

const TEST_VERSION = /\b(cli|chainsaw)\.kyverno\.io\//

const AS_IT_IS: Selection = {
  setAside: new Set(),
  unapplied: new Set(),
  withheld: new Set(),
  differences: [],
}

/** What a cluster would get from a folder, and where the files cannot tell. */
export interface Examination extends Selection {
  /** The variables that a GitOps tool would fill in. Each refuses the folder. */
  variables: PolicyError[]
}

/**
 * Finds what keeps the files of a folder, or one file, from being what a cluster would get. `all`
 * also has the files that the caller has left out of `files` because they concern no policy.
 */
export async function examineFolder(
  where: string,
  { files, others }: Pick<PolicyFolder, 'files' | 'others'>,
  options: FolderOptions,
  all: readonly TextFile[] = files,
): Promise<Examination> {
  const isGitOps =
    files.some(({ file, text }) => GITOPS_NAME.test(file) || TEST_VERSION.test(text)) ||
    others.some((file) => GITOPS_NAME.test(file))
  // A plain folder is not parsed twice, and a file that is named by itself is read as it is.
  const selection =
    isGitOps && files[0]?.file !== where
      ? (await import('./select.ts')).selectFiles(where, files, others, options)
      : AS_IT_IS
  const { setAside, unapplied, withheld } = selection
  const applied = all.filter(
    ({ file }) => ![setAside, unapplied, withheld].some((names) => names.has(file)),
  )
  if (!files.some(({ text }) => MAY_HAVE_VARIABLE.test(text)))
    return { ...selection, variables: [] }
  const { findVariables } = await import('./variables.ts')
  return { ...selection, variables: findVariables(where, applied, options.isOutsideProject) }
}

/** Returns a test for the files to load. Throws `POLICY_INVALID` if the folder is refused. */
export function acceptFolder(
  where: string,
  { setAside, differences, variables }: Examination,
): (file: string) => boolean {
  refuseErrors(where, [...differences, ...variables])
  return (file) => !setAside.has(file)
}

/**
 * Reads the files to load from a folder or file, without its kustomizations and tests. Warnings come
 * first, since they may explain an error. Throws `POLICY_INVALID`.
 */
export async function selectPolicyFiles(
  where: string,
  options: FolderOptions,
  tell: ReportNote,
): Promise<TextFile[]> {
  const read = await readPolicyFolder(where)
  for (const note of read.notes) tell(note)
  const isLoaded = acceptFolder(where, await examineFolder(where, read, options))
  return read.files.filter(({ file }) => isLoaded(file))
}

/**
 * Loads the policies of a folder or file, with their warnings. Loading is all or nothing: throws
 * `POLICY_INVALID` with the `file:line:column` and path of every error.
 */
export async function loadPolicyFolder(
  where: string,
  options: FolderOptions & ExceptionLimit,
  tell: ReportNote,
): Promise<LoadedPolicies> {
  const loaded = await compileFiles(await selectPolicyFiles(where, options, tell), [], options)
  refuseErrors(where, loaded.errors)
  return loaded
}

/**
 * Compiles the files of an examined folder. A variable is reported in place of whatever else it
 * causes in its field.
 */
export async function compileFiles(
  files: readonly TextFile[],
  variables: readonly PolicyError[],
  options: FolderOptions & ExceptionLimit,
): Promise<LoadedPolicies> {
  const named = files.map(({ file, text }) => ({ name: file, text }))
  const loaded = await loadPolicies(named, options)
  const causes = (variable: PolicyError, other: PolicyError) =>
    variable.file === other.file && variable.path === other.path
  return {
    ...loaded,
    errors: [
      ...variables,
      ...loaded.errors.filter((error) => !variables.some((each) => causes(each, error))),
    ],
    // Another document of the file may have the same field.
    warnings: loaded.warnings.filter(
      (note) => !variables.some((each) => causes(each, note) && each.line === note.line),
    ),
  }
}

function refuseErrors(where: string, found: readonly PolicyError[]): void {
  if (found.length === 0) return
  const errors = found.map(toDiagnostic)
  throw new AdmissionError('POLICY_INVALID', `${where}: ${countErrors(errors)}`, { errors })
}
