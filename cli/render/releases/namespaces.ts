import { getName, objectAt, withMetadata } from '#shared/json/fields.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import type { ScanFile, ScanManifest } from '#shared/tools/scan/input.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import { toYaml } from '../kustomize/files.ts'
import type { ObjectIndex } from './objects.ts'
import type { Plan } from './plan.ts'

/**
 * A bare Namespace counts only under `--complete`, because otherwise the cluster may have it
 * already, with any labels. It takes away none of the labels that another release sets.
 */
export function createBareTest(plans: readonly Plan[], isComplete: boolean) {
  const managed = new Set(
    plans.flatMap(({ planned }) =>
      'source' in planned && Object.keys(planned.namespaceMetadata ?? {}).length > 0
        ? planned.namespace
        : [],
    ),
  )
  return (name: string) => isComplete && !managed.has(name)
}

/** Returns the Namespace that a controller creates for a release. */
export function createNamespace(
  { planned, from, manifests: [release], variables }: Plan,
  files: readonly ScanFile[],
  objects: ObjectIndex,
  needsBare: (name: string) => boolean,
): ScanFile[] {
  if (!('source' in planned) || !planned.namespaceMetadata) return []
  const { namespace: name, namespaceMetadata } = planned
  const isBare = Object.keys(namespaceMetadata).length === 0
  if (isBare && (files.length === 0 || !needsBare(name))) return []
  const given = objects.find('Namespace', '', name, release)
  if (isBare && given !== 'missing') return []
  if (listManifests(files, ['Namespace']).some(({ object }) => getName(object) === name)) return []
  const { labels = {}, annotations = {} } =
    typeof given === 'string' ? {} : objectAt(given.object, 'metadata')
  const metadata = mergePatch({ labels, annotations }, namespaceMetadata)
  const object = withMetadata({ apiVersion: 'v1', kind: 'Namespace', metadata }, { name })
  const locate = () => from.release.place
  const trace = (read: ScanManifest): ScanManifest => {
    const { directives } = release
    return { ...read, locate, input: { object: read.object, locate }, directives }
  }
  const text = toYaml(variables.unmask(object))
  return [{ name: from.name, text, rendered: { from, sources: [], trace } }]
}
