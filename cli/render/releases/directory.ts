import path from 'node:path'
import { joinChild, withSlashes } from '#cli/files/paths.ts'
import { isStrayFile } from '#cli/files/tool-files.ts'
import type { SourceFile, SourceGatherer } from '#cli/sources/gather.ts'
import { AdmissionError } from '#shared/errors.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { compileGlob } from '#shared/policy/glob.ts'
import type { SkippedRelease } from '#shared/tools/scan/input.ts'
import { Refusal } from '../kustomize/files.ts'
import type { Checkout } from './checkout.ts'
import type { LocalFolder } from './install.ts'

interface Settings {
  checkout: Checkout
  gatherer: SourceGatherer
  /** By real path. */
  scanned: ReadonlyMap<string | undefined, SourceFile>
}

/** Reads the plain files that an Application applies. Throws `Refusal`. */
export function readDirectory(
  source: LocalFolder & { directory: JsonObject },
  { checkout, gatherer, scanned }: Settings,
): { files: SourceFile[]; skipped: SkippedRelease | undefined } {
  const { folder, directory } = source
  const isIncluded = compilePattern(stringAt(directory, 'include') || '*')
  const isExcluded = compilePattern(stringAt(directory, 'exclude'))
  const names = checkout
    .list(source, directory.recurse === true ? Infinity : 1)
    .files.filter((name) => isIncluded(name) && !isExcluded(name))
  const files = names
    .filter((name) => /\.(ya?ml|json)$/.test(name) && !gatherer.exclude(joinChild(folder, name)))
    .flatMap((name) => {
      const file = scanned.get(path.join(folder.real, name)) ?? checkout.read(source, name)
      if (scanned.has(file.real)) return scanned.get(file.real) ?? []
      // What the scan has seen and left out is a policy, a baseline or the settings of a tool.
      const isOther =
        gatherer.isSeen(file.real ?? '') || isStrayFile(path.basename(name), file.text)
      return isOther ? [] : file
    })
    .filter(({ text }) => !text.includes('+argocd:skip-file-rendering'))
  return { files, skipped: findSkipped(names, source) }
}

function findSkipped(names: readonly string[], local: LocalFolder): SkippedRelease | undefined {
  const source = withSlashes(path.relative(local.repository, local.folder.real)) || '.'
  if (names.some((name) => name.endsWith('.jsonnet')))
    return { reason: 'unsupported-source', message: 'the scan does not run Jsonnet', source }
  if (names.some((name) => /\.(ya?ml|json)$/.test(name))) return undefined
  const message = `the Application selects no file in ${source}; check its path, and directory.recurse, include and exclude`
  return { reason: 'missing-path', message, source }
}

/** A pattern of Argo CD, in which a star also matches a slash. Throws `Refusal`. */
export function compilePattern(pattern: string): (name: string) => boolean {
  try {
    return pattern === '' ? () => false : compileGlob(pattern).matches
  } catch (thrown) {
    throw thrown instanceof AdmissionError ? new Refusal(`has a bad ${thrown.message}`) : thrown
  }
}
