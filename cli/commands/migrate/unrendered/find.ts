import path from 'node:path'
import { type Build, BuildReader, formatBuildCommand } from '#cli/common/gitops/builds.ts'
import {
  chartNamesPolicy,
  findCharts,
  formatHelmCommand,
  isTemplateOf,
} from '#cli/common/gitops/charts.ts'
import {
  findKustomizationsAbove,
  hasKustomizationName,
  isKustomization,
} from '#cli/common/gitops/kustomizations.ts'
import { HAS_POLICY, NAMES_POLICY, readTextOrEmpty } from '#cli/common/gitops/mentions.ts'
import { maySelect } from '#cli/common/gitops/patch-targets.ts'
import { findRepository } from '#cli/common/gitops/repository.ts'
import { isWithin, resolveRealPath, toDiskPath, withSlashes } from '#cli/files/paths.ts'
import { textAt } from '#shared/json/fields.ts'
import { counted } from '#shared/numbers.ts'
import type { InputFile, Inputs } from '../inputs.ts'
import { hasPolicyObject, listPolicyObjects } from './policy-objects.ts'

/** A file of the input, with its real path. */
export interface DiskFile extends InputFile {
  real: string
}

/** A chart, or a kustomization that no other one includes. */
export interface Renderable {
  type: 'chart' | 'kustomization' | 'component'
  /** Its Chart.yaml or kustomization file, as messages show it. */
  file: string
  /** Prints its objects. */
  command: string
  /** False if nothing in it names a policy, as with the manifests of an app. */
  namesPolicy: boolean
  /** Why its files are not the policies that a cluster gets. Empty if they are. */
  reasons: string[]
  /** What it takes from elsewhere, which may have policies too. */
  unseen: string[]
  /** The real paths of its files with policies. */
  policies: ReadonlySet<string>
  /** The files of the input that its output replaces. */
  replaces: DiskFile[]
  /** The input files that are always skipped because they are not objects, such as templates. */
  skips: DiskFile[]
}

/** Finds the charts and kustomizations that have files of the input. It runs neither tool. */
export function findRenderables(files: readonly DiskFile[], { others }: Inputs): Renderable[] {
  const charts = findCharts(files.map(({ real }) => real))
  const isBuilt = (file: string) =>
    !charts.some((chart) => isTemplateOf(resolveRealPath(file), chart)) &&
    isKustomization(withSlashes(file), readTextOrEmpty(file))
  const reader = new BuildReader()
  const inside = [...files.map(({ name }) => name), ...others]
    .filter((file) => hasKustomizationName(withSlashes(file)) && isBuilt(file))
    .map((file) => reader.read(file))
  const folders = files.map(({ name }) => resolveRealPath(path.dirname(name)))
  const typed = new Set(files.map((each) => path.resolve(each.typed)))
  const above = findKustomizationsAbove(folders, [...typed].map(findRepository))
    .filter(({ absolute }) => isBuilt(absolute))
    .map(({ absolute }) => reader.read(absolute))
    .filter((build) => !inside.includes(build) && listChanges(build, files).length > 0)
  const builds = [...new Set([...inside, ...above])]
  const isIncluded = (build: Build) =>
    builds.some((other) => includes(other, build) && !includes(build, other))
  const used = new Set(builds.flatMap((build) => [...build.files]))
  const free = files.filter(({ real }) => !charts.some((chart) => isTemplateOf(real, chart)))
  const isInflated = (chart: string) =>
    builds.some((build) => [...build.charts].some((each) => isWithin(chart, each)))
  return [
    ...builds
      .filter((build) => !isIncluded(build))
      .map((build) =>
        above.includes(build)
          ? describeBuild(build, files, listChanges(build, files), [])
          : describeInside(build, files, listUnlisted(build, builds, free, used)),
      ),
    ...charts.filter((each) => !isInflated(each)).map((each) => describeChart(each, files)),
  ]
}

function includes(outer: Build, inner: Build): boolean {
  return outer.included.has(path.dirname(inner.file))
}

/** What a kustomization beside or above the input does to the policies of the input. */
function listChanges({ changed }: Build, files: readonly DiskFile[]): string[] {
  const policies = files.filter(
    ({ real }) => changed.has(real) && HAS_POLICY.test(readTextOrEmpty(real)),
  )
  return [...new Set(policies.flatMap(({ real }) => changed.get(real) ?? []))]
}

/**
 * Lists the policy files in a kustomization's folders that it does not include, so that no cluster
 * gets them. A file that was named on the command line is left out of this list, and so is read.
 */
function listUnlisted(
  build: Build,
  all: readonly Build[],
  files: readonly DiskFile[],
  used: ReadonlySet<string>,
): DiskFile[] {
  const folders = [path.dirname(build.file), ...build.included]
  const isLeftOut = (file: string) =>
    !used.has(file) ||
    // A subfolder with a kustomization of its own is left out too, if nothing lists that folder.
    (isWithin(file, path.dirname(build.file)) &&
      all.every((other) => !other.files.has(file) || isBelow(other, build)))
  return files.filter(
    ({ name, typed, real }) =>
      name !== typed &&
      !build.files.has(real) &&
      folders.some((folder) => isWithin(real, folder)) &&
      isLeftOut(real) &&
      hasPolicyObject(real),
  )
}

function isBelow(inner: Build, outer: Build): boolean {
  return isWithin(inner.file, path.dirname(outer.file))
}

function describeInside(build: Build, files: readonly DiskFile[], unlisted: DiskFile[]) {
  const shown = toDiskPath(build.file).name
  const given = new Set(files.map(({ real }) => real))
  const outside = [...build.files].filter(
    (file) => !given.has(file) && file !== build.file && NAMES_POLICY.test(readTextOrEmpty(file)),
  )
  const patched = listPatchedCopies(build, files)
  const reasons = [
    ...build.changes,
    ...summarize(patched.map(({ real }) => real)).map(
      (names) => `${shown} has a patch that may be for a policy of ${names}`,
    ),
    ...(build.namesPolicy && build.changes.length === 0 ? build.unseen : []),
    ...summarize(outside).map((names) => `${shown} lists ${names}, outside the input`),
    ...summarize(unlisted.map(({ real }) => real)).map(
      (names) => `${shown} does not list ${names}`,
    ),
  ]
  const policies = new Set([...build.policies, ...patched.map(({ real }) => real)])
  return { ...describeBuild(build, files, reasons, [...unlisted, ...patched]), policies }
}

/**
 * Lists the input files with a policy that a patch of this build may select. The build's remote
 * base may be a copy of those files.
 */
function listPatchedCopies(build: Build, files: readonly DiskFile[]): DiskFile[] {
  if (build.namesPolicy || build.unseen.length === 0) return []
  const targets = [...build.targets].filter((each) =>
    /^$|Policy|\W/.test(textAt(each, 'kind') ?? ''),
  )
  if (targets.length === 0) return []
  return files.filter(({ real }) =>
    listPolicyObjects(real).some((object) => targets.some((each) => maySelect(each, object))),
  )
}

/** Names the first file and counts the others. Empty if there is none. */
function summarize([first, ...more]: readonly string[]): string[] {
  const others = more.length > 0 ? ` and ${counted(more.length, 'other file')}` : ''
  return first === undefined ? [] : [`${toDiskPath(first).name}${others}`]
}

function describeBuild(
  build: Build,
  files: readonly DiskFile[],
  reasons: string[],
  unlisted: readonly DiskFile[],
): Renderable {
  const charts = [...build.charts]
  const own = files.filter(
    ({ real }) => build.files.has(real) || charts.some((chart) => isWithin(real, chart)),
  )
  const isTemplate = ({ real }: DiskFile) => charts.some((chart) => isTemplateOf(real, chart))
  return {
    type: build.isOnlyPatches ? 'component' : 'kustomization',
    file: toDiskPath(build.file).name,
    command: formatBuildCommand(build),
    namesPolicy: build.namesPolicy || reasons.length > 0,
    reasons,
    unseen: build.unseen,
    policies: build.policies,
    replaces: [...own, ...unlisted],
    skips: build.isOnlyPatches ? own : own.filter(isTemplate),
  }
}

function describeChart(folder: string, files: readonly DiskFile[]): Renderable {
  const shown = toDiskPath(folder).name
  const namesPolicy = chartNamesPolicy(folder)
  const reason = `${shown} is a Helm chart`
  return {
    type: 'chart',
    file: toDiskPath(path.join(folder, 'Chart.yaml')).name,
    command: formatHelmCommand(folder),
    namesPolicy,
    reasons: namesPolicy ? [reason] : [],
    unseen: [reason],
    policies: new Set(),
    replaces: files.filter(({ real }) => isWithin(real, folder)),
    skips: files.filter(({ real }) => isTemplateOf(real, folder)),
  }
}
