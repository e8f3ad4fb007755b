import { lstatSync, readdirSync } from 'node:fs'
import path from 'node:path'
import {
  type DiskPath,
  isWithin,
  resolveRealPath,
  statIfThere,
  toDiskPath,
} from '#cli/files/paths.ts'
import { stringAt } from '#shared/json/fields.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import { isChart } from './repository.ts'

/** The names that kustomize looks for. */
const KUSTOMIZATION_NAMES = ['kustomization.yaml', 'kustomization.yml', 'Kustomization']

/** The start of the `apiVersion` of Flux's Kustomizations. */
export const FLUX_GROUP = 'kustomize.toolkit.fluxcd.io/'

/** The name alone does not decide: Flux keeps real objects in kustomization.yaml. */
export function isKustomization(name: string, text: string): boolean {
  if (!hasKustomizationName(name)) return false
  const [first] = readInputDocuments(name, text).documents
  const apiVersion = stringAt(first?.value, 'apiVersion')
  return apiVersion === '' || apiVersion.startsWith('kustomize.config.k8s.io/')
}

export function isLinkedKustomization(name: string): boolean {
  return (
    hasKustomizationName(name) &&
    lstatSync(name, { throwIfNoEntry: false })?.isSymbolicLink() === true
  )
}

export function hasKustomizationName(name: string): boolean {
  return KUSTOMIZATION_NAMES.includes(name.slice(name.lastIndexOf('/') + 1))
}

export function findKustomizationFiles(folder: string): string[] {
  return KUSTOMIZATION_NAMES.map((name) => path.join(folder, name)).filter((file) =>
    statIfThere(file)?.isFile(),
  )
}

/** True if Flux would find a manifest or a kustomization in a folder that the scan has not seen. */
export function hasUnscannedManifests(folder: string, isSeen: (real: string) => boolean): boolean {
  const [kustomization] = findKustomizationFiles(folder)
  if (kustomization) return !isSeen(resolveRealPath(kustomization))
  try {
    return readdirSync(folder, { withFileTypes: true }).some((entry) => {
      const real = path.join(folder, entry.name)
      if (!entry.isDirectory()) return entry.isFile() && /\.ya?ml$/.test(real) && !isSeen(real)
      // The scan reports the hidden folders that it skips, and renders a chart as a whole.
      const isAside = /^(\.|node_modules$)/.test(entry.name) || isChart(real)
      return !isAside && hasUnscannedManifests(real, isSeen)
    })
  } catch {
    return true
  }
}

/** Lists the kustomization files from these folders up to the top of their repositories. */
export function findKustomizationsAbove(
  folders: Iterable<string>,
  repositories: readonly string[],
): DiskPath[] {
  const seen = new Set(folders)
  const found: DiskPath[] = []
  for (const folder of seen) {
    if (!repositories.some((each) => isWithin(folder, each))) continue
    found.push(...findKustomizationFiles(folder).map(toDiskPath))
    seen.add(path.dirname(folder))
  }
  return found
}
