import path from 'node:path'
import { examineFolder } from '#cli/common/policy-folder/load.ts'
import { readPolicyFolder } from '#cli/config/policy-files.ts'
import { isWithin } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { PolicyError } from '#shared/policy/types.ts'

/**
 * Drops the files that `build` would not load from the config's policy folder. The whole folder
 * decides that, even if only a part of it is linted.
 */
export async function applyPolicyFolder(
  files: readonly TextFile[],
  folder: string | undefined,
  options: LoadOptions,
): Promise<{ files: readonly TextFile[]; errors: PolicyError[]; tolerated: PolicyError[] }> {
  const unchanged = { files, errors: [], tolerated: [] }
  if (folder === undefined) return unchanged
  if (!files.some(({ file }) => isWithin(path.resolve(file), path.resolve(folder))))
    return unchanged
  const whole = await readPolicyFolder(folder).catch((thrown) => {
    // The check of the config's references reports a folder that cannot be read.
    if (!(thrown instanceof AdmissionError)) throw thrown
  })
  if (whole === undefined) return unchanged
  const { setAside, unapplied, errors, tolerated } = await examineFolder(folder, whole, options)
  // Patches and the other objects of a test would only add errors to the refusal.
  const names = [...setAside, ...(errors.length > 0 ? unapplied : [])]
  const dropped = new Set(names.map((file) => path.resolve(file)))
  return { files: files.filter(({ file }) => !dropped.has(path.resolve(file))), errors, tolerated }
}
