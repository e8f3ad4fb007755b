import { ruleMismatch } from '../../admission/rule.ts'
import { findVolumeCoverage, IMAGE_VOLUMES } from '../analysis/image-volumes.ts'
import type { LoadOptions } from '../document/options.ts'
import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import { type CompiledPolicy, policyKey } from '../types.ts'

/** The built-in resources that have volumes, by API group. */
const WITH_VOLUMES = Object.entries({
  '': ['pods', 'replicationcontrollers'],
  apps: ['daemonsets', 'deployments', 'replicasets', 'statefulsets'],
  batch: ['cronjobs', 'jobs'],
}).flatMap(([group, resources]) => resources.map((resource) => ({ group, resource })))

/** Warns of a policy that denies Pods or workloads for their containers and ignores their image volumes. */
export function addVolumeNotes(
  policy: CompiledPolicy,
  { isForImageReviews }: LoadOptions,
  path: Path,
  notes: Diagnostics,
): void {
  if (!policy.validationActions.includes('Deny') || !matchesVolumes(policy)) return
  const { readsVolumes, readsContainers, extractors } = findVolumeCoverage(policy)
  if (readsVolumes || !readsContainers) return
  const [name] = extractors
  if (name === undefined) {
    // An ImageReview carries no volumes, so the extractor would make such a policy fail to build.
    if (isForImageReviews?.(policyKey(policy))) return
    const extractor = `{name: volumes, expression: "${IMAGE_VOLUMES.replaceAll(/\n */g, '')}"}`
    addNote(
      notes,
      [...path, 'validations'],
      `image volumes are not checked, so a Pod can mount any image and run its files: add ${extractor} to spec.images, and check images.volumes wherever images.containers is checked`,
    )
  } else {
    const effect = policy.required
      ? 'even a signed image volume is denied unless another policy verifies it'
      : 'image volumes are not checked'
    addNote(
      notes,
      [...path, 'images', policy.images.findIndex((each) => each.name === name)],
      `no validation reads images.${name}, so ${effect}: check images.${name} wherever images.containers is checked`,
    )
  }
}

function matchesVolumes({ matchConstraints }: CompiledPolicy): boolean {
  const targets = WITH_VOLUMES.flatMap((each) =>
    ['CREATE', 'UPDATE'].map((operation) => ({ ...each, operation })),
  )
  return matchConstraints.resourceRules.some((rule) =>
    targets.some(
      (each) =>
        ruleMismatch(rule, { ...each, version: 'v1', subresource: '', isNamespaced: true }) ===
        undefined,
    ),
  )
}
