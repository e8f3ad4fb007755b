import path from 'node:path'
import { isWithin } from '#cli/files/paths.ts'
import { stringAt, stringsAt } from '#shared/json/fields.ts'
import { isRecord, type JsonObject } from '#shared/json.ts'
import { isDefinition } from '#shared/policy/compile/definitions.ts'
import { type FolderFile, getGroup, listOwnKinds, mayHavePolicy, TEST_GROUP } from './contents.ts'

/** A test of Kyverno's CLI or of Chainsaw. All paths are absolute. */
export interface FolderTest {
  file: string
  /** The files and folders that it names. */
  named: readonly string[]
  /** Those that it names as policies or exceptions. */
  policies: readonly string[]
  /** Its folder, if that is there for tests. */
  ownFolder?: string
  /** True if the name of that folder says so too. Then all of its files count as named. */
  isApart: boolean
}

/** Kyverno's CLI also reads a test that has no `apiVersion`. */
const TEST_NAME = /^kyverno-test\.ya?ml$/i

/** Kyverno's library keeps the tests of each policy in these folders. */
export const TEST_FOLDER = /(^|[\\/])\.(chainsaw|kyverno)-tests?[\\/]/

/** A folder that holds only tests, if it has one. An overlay may be called `test`, but not this. */
const TESTS_FOLDER = /(^|[\\/])([\w-]+-)?tests[\\/]/

/** The fields of a test that have no paths, although their values may be the names of files. */
const NO_PATH = /^(apiVersion|kind|metadata|name|namespace|policy|rule|description)$/

/** Finds the tests among the files of a folder, whose path is absolute. */
export function findFolderTests(folder: string, files: readonly FolderFile[]): FolderTest[] {
  const withPolicies = new Set(
    files
      .filter((each) => listOwnKinds(each).some((kind) => kind !== 'PolicyException'))
      .map(({ absolute }) => path.dirname(absolute)),
  )
  return files.flatMap(({ file, absolute, objects }) => {
    const beside = path.dirname(absolute)
    const at = (name: string) => path.resolve(beside, name)
    const isHidden = TEST_FOLDER.test(path.relative(folder, absolute))
    const hasOwnFolder = isHidden || (beside !== folder && !withPolicies.has(beside))
    const isApart = isHidden || (hasOwnFolder && TESTS_FOLDER.test(path.relative(folder, absolute)))
    return objects
      .filter((object) => isTest(object, file))
      .map((test) => ({
        file,
        named: [...(isApart ? ['.'] : []), ...listPaths(test)].map(at),
        policies: [...stringsAt(test, 'policies'), ...stringsAt(test, 'exceptions')].map(at),
        isApart,
        ...(hasOwnFolder && { ownFolder: beside }),
      }))
  })
}

function isTest(object: JsonObject, file: string): boolean {
  if (getGroup(object) === '') return TEST_NAME.test(path.basename(file))
  return TEST_GROUP.test(getGroup(object)) && /^(Test|StepTemplate)$/.test(stringAt(object, 'kind'))
}

function listPaths(test: JsonObject): string[] {
  if (getGroup(test) !== 'chainsaw.kyverno.io') {
    // The resources of a result are the names of objects.
    const results = listStrings(test.results).filter((each) => FILE_NAME.test(each))
    return [...listStrings({ ...test, results: undefined, values: undefined }), ...results]
  }
  // Chainsaw names files in scripts too. A glob counts as the whole folder that it starts in.
  return listStrings(test)
    .flatMap((each) => [each, ...each.split(/[\s"'=;|<>()]+/)])
    .filter((word) => FILE_NAME.test(word) || /^[\w./-]+\/\*+$/.test(word))
    .map((word) => word.replace(/[^/]*[*?[].*/s, '') || '.')
}

const FILE_NAME = /\.(ya?ml|json)$/

function listStrings(value: unknown): string[] {
  if (typeof value === 'string') return value === '' ? [] : [value]
  if (Array.isArray(value)) return value.flatMap(listStrings)
  if (!isRecord(value)) return []
  return Object.entries(value).flatMap(([key, each]) =>
    NO_PATH.test(key) ? [] : listStrings(each),
  )
}

export function namesFile({ named }: FolderTest, { absolute }: FolderFile): boolean {
  return named.some((each) => isWithin(absolute, each))
}

/** True for a kustomization that builds what a test needs, and not what clusters get. */
export function buildsForTest(tests: readonly FolderTest[], folder: string, file: string): boolean {
  const absolute = path.resolve(file)
  return (
    TEST_FOLDER.test(path.relative(folder, file)) ||
    tests.some(({ isApart, ownFolder = '' }) => isApart && isWithin(absolute, ownFolder))
  )
}

/** True for a test itself, its values and its settings. */
export function describesTest({ file, objects }: FolderFile): boolean {
  const isPart = (object: JsonObject) =>
    isTest(object, file) ||
    TEST_GROUP.test(getGroup(object)) ||
    (getGroup(object) === 'countersign.dev' && object.kind === 'TestSettings')
  return objects.length > 0 && objects.every(isPart)
}

/** Lists the files that only tests need. None of them has a policy, whatever a test calls it. */
export function listTestFiles(
  files: readonly FolderFile[],
  tests: readonly FolderTest[],
): FolderFile[] {
  const underTest = new Set(tests.flatMap(({ policies }) => policies))
  const isUsed = (file: FolderFile) =>
    tests.some(
      (test) =>
        namesFile(test, file) ||
        (test.ownFolder !== undefined && isWithin(file.absolute, test.ownFolder)),
    )
  const merging = files.filter(
    (each) => each.text.includes('ApplyConfiguration') && listOwnKinds(each).length > 0,
  )
  return files.filter((file) => {
    if (mayHavePolicy(file) || underTest.has(file.absolute)) return false
    // A test that cannot be read may name an exception, so its error has to be seen.
    if (file.hasSyntaxError && TEST_NAME.test(path.basename(file.file))) return false
    return (describesTest(file) || isUsed(file)) && !mayDefineFor(merging, file)
  })
}

/** True for a CRD that may tell one of these MutatingPolicies how the lists of its kind are merged. */
function mayDefineFor(policies: readonly FolderFile[], { objects }: FolderFile): boolean {
  return objects.filter(isDefinition).some((definition) => {
    const plural = stringAt(definition, 'spec', 'names', 'plural')
    return policies.some(({ text }) => text.includes(plural) || /["']\*[/"']/.test(text))
  })
}
