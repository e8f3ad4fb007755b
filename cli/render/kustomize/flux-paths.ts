import path from 'node:path'
import { toPathFromTop } from '#cli/common/gitops/repository.ts'
import { isWithin, resolveRealPath, statIfThere } from '#cli/files/paths.ts'
import { getName, objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { ScanFile, ScanManifest, SkippedRelease } from '#shared/tools/scan/input.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import { type Checkout, toAddress } from '../releases/checkout.ts'
import { Skipped } from '../releases/install.ts'
import { type FluxKustomization, OWN_SOURCE, toFluxKustomization } from './flux.ts'

/** Where the path of a Flux Kustomization leads. */
export interface FluxPath {
  flux: FluxKustomization
  /** The real path, if it is in a scanned repository. */
  folder: string | undefined
  /** The parts of the path that the scan cannot cover, each with its reason. */
  skipped: SkippedRelease[]
}

interface Settings {
  checkout: Checkout
  /** False if the scanned paths cover only some of the folder's manifests. */
  isScanned(folder: string): boolean
}

const NO_SOURCE =
  'it has no sourceRef; if a patch adds one, render the kustomization that applies the patch'
const NOT_SCANNED = 'the path of the Flux Kustomization is not among the scanned files'

export function listGitRepositories(files: readonly ScanFile[]): JsonObject[] {
  const mentioning = files.filter(({ text }) => text.includes('source.toolkit.fluxcd.io/'))
  return listManifests(mentioning, ['GitRepository']).map(({ object }) => object)
}

/**
 * Resolves the path of each Flux Kustomization. `sources` holds lists of GitRepositories, and the
 * first list that has a Kustomization's source is used.
 */
export function findFluxPaths(
  all: readonly FluxKustomization[],
  sources: readonly (readonly JsonObject[])[],
  settings: Settings,
): FluxPath[] {
  return all.map((flux) => {
    const specs = sources.map((each) => findSpecs(flux, each)).find(({ length }) => length > 0)
    // The path "./" exists in every repository, so it does not identify this one. The paths of
    // other Kustomizations with the same source are used to tell whether the source is this
    // repository.
    const others = all.filter((each) => toSourceKey(each) === toSourceKey(flux))
    const paths = [flux, ...others].map((each) => each.path)
    const shown = paths.find((each) => each !== '' && settings.checkout.holds(each)) ?? flux.path
    // Each cluster of a repository may have a source of this name.
    const found = (specs ?? [{}]).map((spec) => followSource(flux, spec, shown, settings))
    const skipped = new Map(found.flatMap((it) => it.skipped).map((it) => [it.message, it]))
    return { flux, folder: found.find((it) => it.folder)?.folder, skipped: [...skipped.values()] }
  })
}

function findSpecs(flux: FluxKustomization, sources: readonly JsonObject[]): JsonObject[] {
  const getNamespace = (source: JsonObject) => stringAt(source, 'metadata', 'namespace')
  const named = sources.filter((each) => `GitRepository/${getName(each)}` === flux.source)
  const exact = named.filter((each) => getNamespace(each) === flux.sourceNamespace)
  // A missing namespace on either side matches any, because an unbuilt overlay may still set it.
  const possible = named.filter((each) => !getNamespace(each) || !flux.sourceNamespace)
  return (exact.length > 0 ? exact : possible).map((each) => objectAt(each, 'spec'))
}

function followSource(
  flux: FluxKustomization,
  spec: JsonObject,
  shown: string,
  { checkout, isScanned }: Settings,
): Omit<FluxPath, 'flux'> {
  const url = stringAt(spec, 'url')
  const source = `${toAddress(url) || flux.source} ${flux.path || '.'}`
  const skip = (reason: SkippedRelease['reason'], message: string, folder?: string) => ({
    folder,
    skipped: [{ reason, message, source }],
  })
  const revision = Object.values(objectAt(spec, 'ref')).join(' ')
  const title = flux.source || 'the source of a Flux Kustomization without a sourceRef'
  const git = { url, title, revision, isOwn: flux.source === OWN_SOURCE }
  let repository: string
  try {
    repository = checkout.findTop(git, shown).repository
  } catch (thrown) {
    if (!(thrown instanceof Skipped)) throw thrown
    return flux.source ? skip(thrown.reason, thrown.message) : skip('unsupported-source', NO_SOURCE)
  }
  const folder = resolveRealPath(path.join(repository, flux.path))
  if (!isWithin(folder, repository)) return skip('other-repository', NOT_SCANNED)
  const here = statIfThere(folder)?.isDirectory() ? folder : undefined
  if (!flux.source) return skip('unsupported-source', NO_SOURCE, here)
  // Such an artifact is often made of this repository, so the folder is still built.
  if (!flux.source.startsWith('GitRepository/'))
    return skip('unsupported-source', `the scan cannot tell which files ${flux.source} has`, here)
  if (objectsAt(spec, 'include').some((each) => isIncludedIn(flux.path, each)))
    return skip('other-repository', `${flux.source} includes another repository in the path`, here)
  if (here === undefined)
    return skip('missing-path', `the repository has no folder ${flux.path}; correct spec.path`)
  return isScanned(folder) ? { folder, skipped: [] } : skip('other-repository', NOT_SCANNED, folder)
}

function isIncludedIn(fromTop: string, include: JsonObject): boolean {
  const target = stringAt(include, 'toPath') || stringAt(include, 'repository', 'name')
  const [one, other] = [`/${fromTop}`, `/${toPathFromTop(target)}`]
  return isWithin(one, other) || isWithin(other, one)
}

/**
 * Returns a function that lists what the scan skips of a manifest. The list is empty unless the
 * manifest is a Flux Kustomization.
 */
export function createUnbuiltLookup(
  paths: readonly FluxPath[],
): (manifest: ScanManifest) => SkippedRelease[] {
  const toKey = (flux: FluxKustomization) => `${toSourceKey(flux)} ${flux.path}`
  const known = new Map(paths.map(({ flux, skipped }) => [toKey(flux), skipped]))
  return ({ object, renderedFrom }) => {
    const flux = toFluxKustomization(object)
    if (flux === undefined) return []
    const source = `${flux.source} ${flux.path || '.'}`
    if (renderedFrom?.type === 'chart') {
      const message = 'the scan does not build a Flux Kustomization that a chart prints'
      return [{ reason: 'unsupported-source', message, source }]
    }
    return [
      ...(known.get(toKey(flux)) ?? [{ reason: 'other-repository', message: NOT_SCANNED, source }]),
    ]
  }
}

function toSourceKey({ sourceNamespace, source }: FluxKustomization): string {
  return `${sourceNamespace}/${source}`
}
