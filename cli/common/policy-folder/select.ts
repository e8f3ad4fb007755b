import path from 'node:path'
import { findKustomizationFiles, isKustomization } from '#cli/common/gitops/kustomizations.ts'
import { withSlashes } from '#cli/files/paths.ts'
import type { TextFile } from '#cli/files/read.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import {
  type FolderFile,
  hasClusterException,
  isAssertion,
  mayHavePolicy,
  parseFile,
} from './contents.ts'
import { compareWithKustomizations } from './kustomizations.ts'
import { buildsForTest, describesTest, findFolderTests, listTestFiles } from './tests.ts'

export interface FolderOptions extends LoadOptions {
  /** No config deploys these files, so nothing has to be loaded that clusters do not get. */
  isOutsideProject?: boolean
  /** True for a file that the command reads by another way. It takes a real path. */
  isRead?: (real: string) => boolean
}

/** The sets hold the names of files. */
export interface Selection {
  /** Not loaded: kustomizations, tests, and what only tests need. */
  setAside: ReadonlySet<string>
  /** What no cluster gets as it is: patches, and the exceptions of tests. */
  unapplied: ReadonlySet<string>
  /** Outside a project: the files with an exception that a cluster may not get. */
  withheld: ReadonlySet<string>
  /** The differences from what GitOps applies. Each refuses the folder. */
  differences: PolicyError[]
}

/** Kyverno's library has one of these beside each policy. */
const PACKAGE_NAME = /^artifacthub-(pkg|repo)\.ya?ml$/

/** Decides which files of a GitOps folder are loaded. `others` are the names of its unread entries. */
export function selectFiles(
  folder: string,
  read: readonly TextFile[],
  others: readonly string[],
  options: FolderOptions,
): Selection {
  const { ignoreOtherKinds, isOutsideProject } = options
  // An empty file stays, for its warning.
  const files = read.filter(({ text }) => text.trim() !== '').map(parseFile)
  const tests = findFolderTests(path.resolve(folder), files)
  const isSettings = (each: FolderFile) =>
    (isBuilt(each) || PACKAGE_NAME.test(path.basename(each.file))) && !mayHavePolicy(each)
  // `scan` and `simulate` read the objects that lie beside a test as manifests.
  const keepsObjects = ignoreOtherKinds === true && isOutsideProject === true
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
  const { differences, unapplied } = compareWithKustomizations(folder, rest, {
    ...options,
    kustomizations,
    tests,
  })
  const names = (list: Iterable<FolderFile>) => new Set(Array.from(list, ({ file }) => file))
  const isWithheld = (each: FolderFile) =>
    hasClusterException(each) && differences.some(({ file }) => file === each.file)
  return {
    setAside: names(aside),
    unapplied: names(unapplied),
    withheld: names(isOutsideProject ? rest.filter(isWithheld) : []),
    differences: differences.map((each) => ({ ...each, code: 'POLICY_UNSUPPORTED' })),
  }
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
