import path from 'node:path'
import { hasKustomizationName } from '#cli/common/gitops/kustomizations.ts'
import { type Examination, examineFolder } from '#cli/common/policy-folder/load.ts'
import { type PolicyFolder, readPolicyFolder } from '#cli/config/policy-files.ts'
import { isWithin } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { PolicyError } from '#shared/policy/types.ts'

/** The paths are absolute. */
export interface ExaminedFolder extends Pick<Examination, 'differences' | 'variables'> {
  files: ReadonlySet<string>
  /** The files that are not linted. */
  dropped: ReadonlySet<string>
}

interface Linted extends Pick<Examination, 'differences' | 'variables'> {
  files: TextFile[]
}

/** A folder of the command line, without the policy folders of the configs in it. */
export interface WalkedFolder extends Pick<PolicyFolder, 'files' | 'others'> {
  folder: string
  /** True if it has a config, which says what clusters get. */
  isProject: boolean
}

export async function examineWalked({
  folder,
  isProject,
  ...read
}: WalkedFolder): Promise<ExaminedFolder> {
  const examined = await examineFolder(folder, read, { isOutsideProject: true })
  // Without a kustomization, this may be a folder of tests, whose exceptions are linted with them.
  const isBuilt = [...read.files.map(({ file }) => file), ...read.others].some((file) =>
    hasKustomizationName(path.basename(file)),
  )
  return summarize(read.files, isBuilt && !isProject ? examined : { ...examined, differences: [] })
}

/**
 * Drops the files that `build` would not load, and finds what it would warn of or refuse. The whole
 * folder decides that, even if only a part of it is linted.
 */
export async function selectLinted(
  given: readonly TextFile[],
  policyFolder: string | undefined,
  walked: readonly ExaminedFolder[],
  options: LoadOptions,
): Promise<Linted> {
  const folders = [...(await examineOwn(given, policyFolder, options)), ...walked]
  const concerned = new Set<ExaminedFolder>()
  const files: TextFile[] = []
  const variables: PolicyError[] = []
  for (const each of given) {
    const absolute = path.resolve(each.file)
    const folder =
      folders.find((one) => one.files.has(absolute)) ??
      summarize([each], await examineFolder(each.file, { files: [each], others: [] }, options))
    concerned.add(folder)
    if (folder.dropped.has(absolute)) continue
    files.push(each)
    const own = folder.variables.filter(({ file }) => path.resolve(file) === absolute)
    variables.push(...own.map((variable) => ({ ...variable, file: each.file })))
  }
  return { files, variables, differences: [...concerned].flatMap((each) => each.differences) }
}

async function examineOwn(
  given: readonly TextFile[],
  folder: string | undefined,
  options: LoadOptions,
): Promise<ExaminedFolder[]> {
  if (folder === undefined) return []
  if (!given.some(({ file }) => isWithin(path.resolve(file), path.resolve(folder)))) return []
  const whole = await readPolicyFolder(folder).catch((thrown) => {
    // The check of the config's references reports a folder that cannot be read.
    if (!(thrown instanceof AdmissionError)) throw thrown
  })
  return whole ? [summarize(whole.files, await examineFolder(folder, whole, options))] : []
}

function summarize(
  files: readonly TextFile[],
  { setAside, unapplied, differences, variables }: Examination,
): ExaminedFolder {
  // Patches and the other objects of a test would only add errors to the refusal.
  const dropped = [...setAside, ...(differences.length > 0 ? unapplied : [])]
  const resolve = (names: readonly string[]) => new Set(names.map((file) => path.resolve(file)))
  return {
    files: resolve(files.map(({ file }) => file)),
    dropped: resolve(dropped),
    differences,
    variables,
  }
}
