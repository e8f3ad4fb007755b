import path from 'node:path'
import { type Build, BuildReader, formatBuildCommand } from '#cli/common/gitops/builds.ts'
import { joinYamlOutputs, quoteForShell } from '#cli/common/output/shell.ts'
import { fileNote } from '#cli/config/left-out.ts'
import { isWithin, resolveRealPath, toDiskPath } from '#cli/files/paths.ts'
import type { PolicyError } from '#shared/policy/types.ts'
import { type FolderFile, hasClusterException, isEvaluated, listOwnKinds } from './contents.ts'
import { type FolderTest, namesFile } from './tests.ts'

// Countersign reads files, and does not run kustomize. This file finds where the two would differ.

/** A kustomization that no other one includes or lies above. */
interface Root {
  file: string
  build: Build
}

interface PolicyFile extends FolderFile {
  real: string
}

interface Surroundings {
  kustomizations: readonly string[]
  tests: readonly FolderTest[]
  isOutsideProject?: boolean
  isRead?: (real: string) => boolean
}

export interface Comparison {
  /** What a cluster would get from the files but not from kustomize, or the other way round. */
  differences: PolicyError[]
  /** The files that no cluster gets as they are: patches, and the exceptions of tests. */
  unapplied: FolderFile[]
}

/** Compares the files that would be loaded with what the folder's kustomizations and tests say. */
export function compareWithKustomizations(
  folder: string,
  files: readonly FolderFile[],
  { kustomizations, tests, isOutsideProject, isRead }: Surroundings,
): Comparison {
  const roots = findRoots(kustomizations)
  const all = files.map((each) => Object.assign(each, { real: resolveRealPath(each.file) }))
  const patches = all.filter(({ real }) => roots.some(({ build }) => build.patches.has(real)))
  const policies = all.filter(
    (each) => hasPolicy(each, isOutsideProject) && !patches.includes(each),
  )
  const isListed = ({ real }: PolicyFile) => roots.some(({ build }) => build.files.has(real))
  // Outside a project, the folder may be a whole repository, whose tests name its real exceptions.
  const claims = (test: FolderTest, file: PolicyFile) =>
    namesFile(test, file) && (!isOutsideProject || isWithin(file.absolute, getFolder(test.file)))
  const unapplied = [...patches]
  const ofFiles = policies.flatMap((each) => {
    const test = listOwnKinds(each).includes('PolicyException')
      ? tests.find((one) => claims(one, each))
      : undefined
    if (test !== undefined && !isListed(each)) {
      if (listOwnKinds(each).every((kind) => kind === 'PolicyException')) unapplied.push(each)
      return describeTestException(each, test)
    }
    const root = roots.find((one) => omits(one, each, roots))
    return root === undefined ? [] : describeOmitted(each, root)
  })
  const loaded = new Set(all.map(({ real }) => real))
  const isLoaded = (real: string) => loaded.has(real) || isRead?.(real) === true
  // Outside a project, the folder may be a whole repository with the kustomizations of its apps.
  const concerned = roots.filter(
    ({ file, build }) =>
      !isOutsideProject ||
      build.policies.size > 0 ||
      policies.some(
        (each) => build.files.has(each.real) || isWithin(each.absolute, getFolder(file)),
      ),
  )
  const ofRoots = concerned.flatMap((root) => describeChanges(root, policies, isLoaded))
  const differences = [...ofFiles, ...ofRoots]
  const last = differences.at(-1)
  if (last === undefined || concerned.length === 0) return { differences, unapplied }
  const loose = policies.filter(
    (each) => !isListed(each) && !ofFiles.some(({ file }) => file === each.file),
  )
  const message = `${last.message}. The folder ${folder} ${adviseRendering(concerned, loose)}`
  return { differences: [...differences.slice(0, -1), { ...last, message }], unapplied }
}

/** No cluster is meant to get an exception that only a scan can apply. */
function hasPolicy(file: FolderFile, isOutsideProject = false): boolean {
  const kinds = file.objects.filter((each) => isEvaluated(each, isOutsideProject))
  if (!isOutsideProject) return kinds.length > 0
  return hasClusterException(file) || kinds.some(({ kind }) => kind !== 'PolicyException')
}

/** Whatever lies below a kustomization is applied only through it. */
function findRoots(files: readonly string[]): Root[] {
  const reader = new BuildReader()
  const top = files
    .filter((file) => !files.some((other) => isBelow(getFolder(file), getFolder(other))))
    .map((file) => ({ file, build: reader.read(file) }))
  const includes = (outer: Root, inner: Root) =>
    outer.build.included.has(path.dirname(inner.build.file))
  return top.filter((root) => !top.some((other) => includes(other, root) && !includes(root, other)))
}

function getFolder(file: string): string {
  return path.dirname(path.resolve(file))
}

function isBelow(inner: string, outer: string): boolean {
  return inner !== outer && isWithin(inner, outer)
}

/** True if the file lies in a folder of the root, or is part of another overlay of its policies. */
function omits(root: Root, { absolute, real }: PolicyFile, roots: readonly Root[]): boolean {
  const { files, included } = root.build
  if (files.has(real)) return false
  return (
    isWithin(absolute, getFolder(root.file)) ||
    [...included].some((folder) => isWithin(real, folder)) ||
    roots.some((other) => sharesPolicy(root, other) && other.build.files.has(real))
  )
}

function sharesPolicy(root: Root, other: Root): boolean {
  return other !== root && [...root.build.policies].some((each) => other.build.policies.has(each))
}

function describeTestException({ file }: FolderFile, test: FolderTest): PolicyError {
  return fileNote(
    file,
    `has an exception that the test ${test.file} names and no kustomization lists, and loading it exempts real workloads: move it out of the policy folder and change its path in the test, or if clusters should get it, list it with the policies in the folder's kustomization.yaml`,
  )
}

function describeOmitted({ file }: FolderFile, root: Root): PolicyError {
  return fileNote(
    file,
    `is left out by ${root.file}, but lies among the policies: list it there if clusters should get it, or else move it out of the policy folder`,
  )
}

function describeChanges(
  { file, build }: Root,
  policies: readonly PolicyFile[],
  isLoaded: (real: string) => boolean,
): PolicyError[] {
  const changes = policies.flatMap(({ real }) => build.changed.get(real) ?? [])
  const unread = [...build.policies]
    .filter((real) => !isLoaded(real))
    .map((real) => `it lists ${toDiskPath(real).name}`)
  return [
    ...[...new Set([...build.changes, ...changes])].map(
      (reason) => `may change policies, and Countersign reads them unchanged: ${reason}`,
    ),
    ...[...unread, ...build.unseen].map(
      (reason) => `may add policies that Countersign does not read: ${reason}`,
    ),
  ].map((message) => fileNote(file, message))
}

/** The advice covers the whole folder, since a part of it would leave the other policies out. */
function adviseRendering(roots: readonly Root[], loose: readonly FolderFile[]): string {
  const commands = [
    ...roots
      .filter(({ build }) => !build.isOnlyPatches)
      .map(({ build }) => formatBuildCommand(build)),
    ...loose.map(({ file }) => `cat ${quoteForShell(file)}`),
  ]
  const start = 'differs from what kustomize makes of it'
  if (
    roots.some((root) => root.build.isOnlyPatches || roots.some((each) => sharesPolicy(root, each)))
  )
    return `${start}, which depends on the overlay: save the output of each command that is for your clusters in a new folder, use that in place of this one, and save them again after each change. Take only one overlay of each base, and give the clusters of another overlay a project of their own: ${commands.map((each) => `\`${each}\``).join(', ')}`
  return `${start}: to load that, run \`${joinYamlOutputs(commands)} > rendered-policies.yaml\`, use that file in place of the folder, and run the command again after each change`
}
