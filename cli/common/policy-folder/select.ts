import path from 'node:path'
import { findKustomizationFiles, isKustomization } from '#cli/common/gitops/kustomizations.ts'
import { withSlashes } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import { type FolderFile, isAssertion, mayHavePolicy, parseFile } from './contents.ts'
import { compareWithKustomizations } from './kustomizations.ts'
import { buildsForTest, describesTest, findFolderTests, listTestFiles } from './tests.ts'

export interface Selection {
  /** The names of the files that are not loaded: kustomizations, tests, and what only tests need. */
  setAside: ReadonlySet<string>
  /** The names of the files that no cluster gets as they are: patches, and the exceptions of tests. */
  unapplied: ReadonlySet<string>
  /** The differences from what GitOps applies, if they keep the folder from loading. */
  errors: PolicyError[]
  /** The same differences, if the config is one under which the folder has always loaded. */
  tolerated: PolicyError[]
}

/** Kyverno's library has one of these beside each policy. */
const PACKAGE_NAME = /^artifacthub-(pkg|repo)\.ya?ml$/

/** Decides which files of a GitOps folder are loaded. `others` are the names of its unread entries. */
export function selectFiles(
  folder: string,
  read: readonly TextFile[],
  others: readonly string[],
  { ignoreOtherKinds, checksKustomization }: LoadOptions,
): Selection {
  // An empty file stays, for its warning.
  const files = read.filter(({ text }) => text.trim() !== '').map(parseFile)
  const tests = findFolderTests(path.resolve(folder), files)
  const isSettings = (each: FolderFile) =>
    (isBuilt(each) || PACKAGE_NAME.test(path.basename(each.file))) && !mayHavePolicy(each)
  // `scan` and `simulate` have always seen the objects that such a config ignores.
  const keepsObjects = ignoreOtherKinds === true && !checksKustomization
  const aside = new Set([
    ...files.filter(isSettings),
    ...listTestFiles(files, tests).filter((each) => !(keepsObjects && hasOnlyObjects(each))),
  ])
  const folders = new Set([...read.map(({ file }) => file), ...others].map(path.dirname))
  const isFluxObject = (file: string) => files.some((each) => each.file === file && !isBuilt(each))
  const kustomizations = [...folders]
    .flatMap(findKustomizationFiles)
    .filter((file) => !isFluxObject(file) && !buildsForTest(tests, folder, file))
  const rest = files.filter((each) => !aside.has(each))
  const { differences, unapplied } = compareWithKustomizations(folder, rest, kustomizations, tests)
  // Without ignoreOtherKinds, a document that is now set aside has always stopped the loading.
  const hasNeverLoaded =
    !ignoreOtherKinds &&
    [...aside].some(({ objects, hasSyntaxError }) => objects.length > 0 || hasSyntaxError)
  const names = (list: Iterable<FolderFile>) => new Set(Array.from(list, ({ file }) => file))
  const sorted = { setAside: names(aside), unapplied: names(unapplied) }
  if (!checksKustomization && !hasNeverLoaded)
    return { ...sorted, errors: [], tolerated: differences }
  const errors = differences.map((each): PolicyError => ({ ...each, code: 'POLICY_UNSUPPORTED' }))
  return { ...sorted, errors, tolerated: [] }
}

function isBuilt({ file, text }: TextFile): boolean {
  return isKustomization(withSlashes(file), text)
}

function hasOnlyObjects(file: FolderFile): boolean {
  const isWhole = (object: JsonObject) =>
    stringAt(object, 'apiVersion') !== '' && stringAt(object, 'kind') !== '' && !isAssertion(object)
  const { objects, hasSyntaxError } = file
  return !hasSyntaxError && !describesTest(file) && objects.length > 0 && objects.every(isWhole)
}
