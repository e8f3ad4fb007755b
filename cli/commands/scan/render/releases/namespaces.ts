import { getName, objectAt, withMetadata } from '#shared/json/fields.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import type { ScanFile, ScanManifest } from '#shared/tools/scan/input.ts'
import { toYaml } from '../kustomize/files.ts'
import { listManifests, type ObjectIndex } from './objects.ts'
import type { Plan } from './plan.ts'

/**
 * Returns the Namespace that a controller creates for a release. A bare one counts only under
 * `--complete`, because otherwise the cluster may have it already, with any labels.
 */
export function createNamespace(
  { planned, from, manifests: [release], variables }: Plan,
  files: readonly ScanFile[],
  objects: ObjectIndex,
  isComplete: boolean,
): ScanFile[] {
  if (!('source' in planned) || !planned.namespaceMetadata || files.length === 0) return []
  const { namespace: name, namespaceMetadata } = planned
  const isBare = Object.keys(namespaceMetadata).length === 0
  if (isBare && !isComplete) return []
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
