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
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { LoadedPolicies, PolicyError } from '#shared/policy/types.ts'
import type { Selection } from './select.ts'

// Every command gets the files of a policy folder here, so that all agree on what it holds.

const GITOPS_NAME = /(kustomization|kyverno-test|countersign-test|artifacthub-\w+)(\.ya?ml)?$/i
const TEST_VERSION = /\b(cli|chainsaw)\.kyverno\.io\//

/** Sorts the files that were read from a folder or file. */
export async function examineFolder(
  where: string,
  { files, others }: Pick<PolicyFolder, 'files' | 'others'>,
  options: LoadOptions,
): Promise<Selection> {
  const isGitOps =
    files.some(({ file, text }) => GITOPS_NAME.test(file) || TEST_VERSION.test(text)) ||
    others.some((file) => GITOPS_NAME.test(file))
  // A plain folder is not parsed twice, and a file that is named by itself is read as it is.
  if (!isGitOps || files[0]?.file === where)
    return { setAside: new Set(), unapplied: new Set(), errors: [], tolerated: [] }
  return (await import('./select.ts')).selectFiles(where, files, others, options)
}

/**
 * Reads the files to load from a folder or file, without its kustomizations and tests. Warnings come
 * first, since they may explain an error. Throws `POLICY_INVALID`.
 */
export async function selectPolicyFiles(
  where: string,
  options: LoadOptions,
  tell: ReportNote,
): Promise<TextFile[]> {
  const read = await readPolicyFolder(where)
  for (const note of read.notes) tell(note)
  const { setAside, errors } = await examineFolder(where, read, options)
  refuseErrors(where, errors)
  return read.files.filter(({ file }) => !setAside.has(file))
}

/**
 * Loads the policies of a folder or file, with their warnings. Loading is all or nothing: throws
 * `POLICY_INVALID` with the `file:line:column` and path of every error.
 */
export async function loadPolicyFolder(
  where: string,
  options: LoadOptions & ExceptionLimit,
  tell: ReportNote,
): Promise<LoadedPolicies> {
  const files = await selectPolicyFiles(where, options, tell)
  const named = files.map(({ file, text }) => ({ name: file, text }))
  const loaded = await loadPolicies(named, options)
  refuseErrors(where, loaded.errors)
  return loaded
}

function refuseErrors(where: string, found: readonly PolicyError[]): void {
  if (found.length === 0) return
  const errors = found.map(toDiagnostic)
  throw new AdmissionError('POLICY_INVALID', `${where}: ${countErrors(errors)}`, { errors })
}
