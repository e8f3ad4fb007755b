import { BuildReader } from '#cli/common/gitops/builds.ts'
import { readTextOrEmpty } from '#cli/common/gitops/mentions.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import type { DiskPath } from '#cli/files/paths.ts'
import type { SourceFile } from '#cli/sources/gather.ts'
import { isRule, RULE_AND_POLICY_KINDS } from '#shared/tools/scan/cluster/kinds.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import type { RenderFlags } from './job.ts'

/** A folder's name must not become an option of the command. */
export function quotePath(name: string): string {
  return quoteForShell(name.replace(/^-/, './-'))
}

/** Takes the real paths of the files that the piped manifests are built from. */
export type FormatPipedScan = (built?: readonly string[]) => string

/**
 * Writes the command that checks piped manifests against the policies of this scan. It names no file
 * of the build, since that would bring back what a patch has changed or deleted.
 */
export function createPipedScan(flags: RenderFlags, files: readonly SourceFile[]): FormatPipedScan {
  const policies = files.filter((file) => file.real && hasPolicy(file))
  return (built = []) =>
    formatScan(
      flags,
      policies.filter(({ real = '' }) => !built.includes(real)).map(({ name }) => name),
    )
}

/** Finds the files that have only exceptions, which a patch may narrow or delete. */
export function findPatchedExceptions(
  kustomizations: readonly DiskPath[],
  files: readonly SourceFile[],
): SourceFile[] {
  const exceptions = files.filter(hasOnlyExceptions)
  if (exceptions.length === 0) return []
  const reader = new BuildReader()
  const patching = kustomizations
    .map(({ absolute }) => reader.read(absolute))
    .filter(({ file, patches }) =>
      [file, ...patches].some((each) => readTextOrEmpty(each).includes('PolicyException')),
    )
  return exceptions.filter(({ real = '' }) => patching.some((build) => build.files.has(real)))
}

function hasOnlyExceptions(file: SourceFile): boolean {
  return (
    file.text.includes('PolicyException') &&
    listManifests([file]).every(({ object }) => object.kind === 'PolicyException')
  )
}

function formatScan(flags: RenderFlags, scanned: readonly string[]): string {
  const options = {
    '--policies': [...(flags.policies ?? []), ...scanned],
    '--library': flags.library,
    '--only': flags.only,
    '--skip': flags.skip,
    '--skip-kind': flags.skipKind,
    '--config': flags.config,
    '--cluster': flags.cluster,
    '--no-project': !flags.project,
    '--verify-images': flags.verifyImages,
    '--registry': flags.registry,
    '--kubernetes': flags.kubernetes,
    '--namespace': flags.namespace,
    '--user': flags.user,
    '--group': flags.group,
  }
  const words = Object.entries(options).flatMap(([option, given]) =>
    [given || []].flat().map((value) => (value === true ? option : `${option} ${quote(value)}`)),
  )
  return ['countersign scan -', ...words].join(' ')
}

function quote(value: string): string {
  return /^builtin:[\w-]+$/.test(value) ? value : quoteForShell(value)
}

function hasPolicy(file: SourceFile): boolean {
  return listManifests([file], RULE_AND_POLICY_KINDS).some(({ input }) => isRule(input))
}
