import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileReason } from '#cli/files/file-reason.ts'
import { MAX_SCAN_BYTES } from '#shared/limits/scan.ts'
import { MIB } from '#shared/limits/units.ts'
import type { ToolResult, ToolRunner } from '../tools.ts'
import { toYaml } from './files.ts'
import type { Kustomization } from './guard.ts'
import type { Root } from './tree.ts'

/** The `buildMetadata` that makes kustomize name each object's file. */
const ORIGINS = 'originAnnotations'

export const NO_KUSTOMIZE = 'neither kustomize nor kubectl is on the PATH, outside the repository'

/** Returns the program and the arguments that build a kustomization. */
export function findKustomize(tools: ToolRunner): { program: string; verb: string } | undefined {
  const kustomize = tools.find('kustomize')
  if (kustomize !== undefined) return { program: kustomize, verb: 'build' }
  const kubectl = tools.find('kubectl')
  return kubectl === undefined ? undefined : { program: kubectl, verb: 'kustomize' }
}

/** True if the user's own build has the origin annotations too. */
export function hasOrigins({ document: { buildMetadata } }: Kustomization): boolean {
  return Array.isArray(buildMetadata) && buildMetadata.includes(ORIGINS)
}

/**
 * Builds a copy that holds only what passed the guard. Flux builds without load restrictions, and
 * in the copy there is nothing that they would protect.
 */
export function build(
  root: Root,
  tools: ToolRunner,
  { program, verb }: { program: string; verb: string },
): Promise<ToolResult> {
  return tools.inFolder(async (folder) => {
    const top = path.join(folder, 'copy', path.basename(root.repository))
    const inCopy = (file: string) => path.join(top, path.relative(root.repository, file))
    try {
      copy(root, inCopy)
    } catch (thrown) {
      return { failure: `its files cannot be copied: ${fileReason(thrown)}` }
    }
    const args = [verb, inCopy(root.top.folder), '--load-restrictor', 'LoadRestrictionsNone']
    const result = await tools.run({ program, args, folder })
    if ('output' in result) return result
    return { failure: result.failure.replaceAll(top + path.sep, '').replaceAll(top, '.') }
  })
}

function copy({ top, parts }: Root, inCopy: (file: string) => string): void {
  let bytesLeft = MAX_SCAN_BYTES
  const written = new Set<string>()
  function write(file: string, read: () => string | Uint8Array): void {
    if (written.has(file)) return
    written.add(file)
    const content = read()
    bytesLeft -= content.length
    if (bytesLeft < 0) throw new Error(`they have more than ${MAX_SCAN_BYTES / MIB} MiB`)
    mkdirSync(path.dirname(inCopy(file)), { recursive: true })
    // Where names ignore case, another spelling must not replace a checked kustomization.
    writeFileSync(inCopy(file), content, { flag: 'wx' })
  }
  for (const part of parts) {
    const own = part.document.buildMetadata ?? []
    const isAsked = part === top && Array.isArray(own) && !hasOrigins(part)
    const document = isAsked
      ? { ...part.document, buildMetadata: [...own, ORIGINS] }
      : part.document
    write(part.file, () => toYaml(document))
  }
  for (const { absolute, real } of parts.flatMap(({ files }) => files))
    write(absolute, () => readFileSync(real))
}
