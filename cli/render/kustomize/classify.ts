import path from 'node:path'
import type { SourceFile } from '#cli/sources/gather.ts'
import { stringAt } from '#shared/json/fields.ts'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import type { Kustomization } from './guard.ts'
import { type KustomizationTree, listFiles, type Root } from './tree.ts'

/** A folder of patches, or a file name with that word. */
const PATCH_NAME = /^patch(es)?\/|(^|[-_./])patch(es)?[-_.][^/]*$/i

/** How a file is checked or, in the words of the notice, why it is not. */
export type FileClass =
  | 'checked as written'
  | 'checked as built'
  | 'changed by a kustomization that is not built'
  | 'patches and other inputs of a kustomization'
  | 'patches that no kustomization uses'
  | 'parts of a Component that nothing includes'

export interface Builds {
  built: readonly Root[]
  unbuilt: readonly Root[]
  /** Files that Flux or Argo CD apply without a kustomization. */
  plain: ReadonlySet<string>
}

/** Returns the function that says what becomes of a scanned file. */
export function createClassifier(
  tree: KustomizationTree,
  { built, unbuilt, plain }: Builds,
): (file: SourceFile) => FileClass {
  const all = tree.listParts([...tree.scanned, ...listTops(built), ...listTops(unbuilt)])
  const byFolder = new Map(all.map((each) => [each.folder, each]))
  const used = new Set(listFiles(all))
  const inputs = new Set(
    all.flatMap(({ files }) =>
      files.flatMap(({ role, real }) => (role === 'resource' ? [] : real)),
    ),
  )
  const resources = new Set(listFiles(all, 'resource'))
  const ofBuilt = new Set(listFiles(tree.listParts(listTops(built))))
  const ofUnbuilt = new Set(listFiles(tree.listParts(listTops(unbuilt))))
  const onlyListing = tree.listParts(listTops(unbuilt), ({ isChanging }) => !isChanging)
  const onlyListed = new Set(listFiles(onlyListing, 'resource'))

  return ({ real, text }) => {
    if (real === undefined || onlyListed.has(real) || plain.has(real)) return 'checked as written'
    if (!used.has(real)) {
      const isStray = isStrayPatch(real, text, byFolder)
      return isStray ? 'patches that no kustomization uses' : 'checked as written'
    }
    if (ofBuilt.has(real)) return 'checked as built'
    if (inputs.has(real) || !resources.has(real))
      return 'patches and other inputs of a kustomization'
    if (ofUnbuilt.has(real)) return 'changed by a kustomization that is not built'
    return 'parts of a Component that nothing includes'
  }
}

export function listUnusedComponents(
  tree: KustomizationTree,
  { built, unbuilt }: Builds,
): Kustomization[] {
  const applied = new Set(tree.listParts([...listTops(built), ...listTops(unbuilt)]))
  return tree.scanned.filter((each) => each.isComponent && !applied.has(each))
}

function listTops(roots: readonly Root[]): Root['top'][] {
  return roots.map(({ top }) => top)
}

/** True for a file beside a kustomization, or in a subfolder, that only makes sense as a patch. */
function isStrayPatch(
  real: string,
  text: string,
  byFolder: ReadonlyMap<string, Kustomization>,
): boolean {
  const folder = path.dirname(real)
  const near = byFolder.get(folder) ?? byFolder.get(path.dirname(folder))
  if (near === undefined) return false
  const name = path.relative(near.folder, real).replaceAll(path.sep, '/')
  if (near.isComponent || PATCH_NAME.test(name)) return true
  if (!text.includes('$patch') && !text.includes('op:')) return false
  const { documents } = readInputDocuments(name, text)
  return documents.length > 0 && documents.every(({ value }) => isPatch(value))
}

/** True for a JSON patch, or for a document with a directive of a strategic merge patch. */
function isPatch(value: JsonValue): boolean {
  if (Array.isArray(value)) return stringAt(value[0], 'op') !== ''
  // Inside a string, the quotes would be escaped.
  return /[{,]"\$patch":/.test(stringifyJson(value))
}
