import { getName, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import type { ScanManifest } from './input.ts'
import { findOtherInstaller } from './other-installers.ts'

/** The kinds that make Flux or Argo CD install other objects, with the start of their `apiVersion`. */
export const RELEASE_KINDS: ReadonlyMap<string, string> = new Map([
  ['HelmRelease', 'helm.toolkit.fluxcd.io/'],
  ['Application', 'argoproj.io/'],
  ['ApplicationSet', 'argoproj.io/'],
])

export function isRelease(object: JsonObject): boolean {
  const group = RELEASE_KINDS.get(stringAt(object, 'kind'))
  return group !== undefined && stringAt(object, 'apiVersion').startsWith(group)
}

export function isFluxKustomization(object: JsonObject): boolean {
  const version = stringAt(object, 'apiVersion')
  return object.kind === 'Kustomization' && version.startsWith('kustomize.toolkit.fluxcd.io/')
}

/** True for an object that makes a controller apply others, whether or not the scan renders it. */
export function installsObjects(object: JsonObject): boolean {
  return (
    isRelease(object) || isFluxKustomization(object) || findOtherInstaller(object) !== undefined
  )
}

/** Tells a release from all others of a scan. Two overlays can render it from the same file. */
export function getReleaseKey({ object, renderedFrom, locate }: ScanManifest): string {
  const { file } = locate([])
  const namespace = stringAt(object, 'metadata', 'namespace')
  return JSON.stringify([renderedFrom?.name, file, object.kind, namespace, getName(object)])
}
