import path from 'node:path'
import { findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import { isWithin } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import { GITOPS_NAME } from './contents.ts'
import { type Examination, examineFolder } from './load.ts'
import type { FolderOptions } from './select.ts'

/** Policies, exceptions and tests. The other objects of a large repository are not parsed again. */
const CONCERNS_POLICIES = /kyverno\.io\/|AdmissionPolicy/

/**
 * Examines a path of `scan` or `simulate`, whose files the command has read itself because they may
 * hold any kind. Undefined if none of them has a policy.
 */
export async function examineGiven(
  where: string,
  read: readonly TextFile[],
  options: Pick<FolderOptions, 'isRead'>,
): Promise<Examination | undefined> {
  if (!read.some(({ text }) => CONCERNS_POLICIES.test(text))) return undefined
  const files = read.filter(
    ({ file, text }) => CONCERNS_POLICIES.test(text) || GITOPS_NAME.test(file),
  )
  const folders = new Set([where, ...files.flatMap(({ file }) => listFoldersAbove(file, where))])
  const others = [...folders].flatMap(findKustomizationFiles)
  const settings = { ...options, isOutsideProject: true, ignoreOtherKinds: true }
  return examineFolder(where, { files, others }, settings, read)
}

/** A glob may skip the kustomization of a folder that lies between its start and its files. */
function listFoldersAbove(file: string, top: string): string[] {
  const folder = path.dirname(file)
  const [absolute, end] = [path.resolve(folder), path.resolve(top)]
  const isBelow = folder !== file && absolute !== end && isWithin(absolute, end)
  return [folder, ...(isBelow ? listFoldersAbove(folder, top) : [])]
}

/** Finds the files with an exception that a cluster may not get. */
export async function findOmittedExceptions(
  paths: readonly { where: string; read: readonly TextFile[] }[],
): Promise<PolicyError[]> {
  const found: PolicyError[] = []
  for (const { where, read } of paths) {
    if (!read.some(({ text }) => text.includes('PolicyException'))) continue
    const examined = await examineGiven(where, read, {})
    found.push(...(examined?.differences.filter(({ file }) => examined.withheld.has(file)) ?? []))
  }
  return found
}
