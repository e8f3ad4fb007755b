import type { ClusterConfig } from '#shared/deployment/config.ts'
import { joinPolicies } from '#shared/listing.ts'
import { NAMESPACE_NAME_LABEL } from '#shared/policy/selector.ts'
import { isOnTrial } from '#shared/policy/trial.ts'
import {
  type CompiledPolicy,
  isMutatingKind,
  isValidatingKind,
  policyKeys,
} from '#shared/policy/types.ts'
import { listPlatformNotes, PLATFORMS } from '#shared/tools/webhook/platforms.ts'
import { BREAK_GLASS_LABEL, UNVERIFIED_NAMESPACES } from '#shared/tools/webhook/selectors.ts'
import type { ImagePolicyWebhookSetup } from './image-review.ts'
import type { SetupOptions } from './options.ts'

/** Warnings for the operator about what bypasses the webhooks and what fails open. */
export function getSafetyNotes(
  { safeSelectors, forceIgnore, imagePolicy }: SetupOptions,
  cluster: ClusterConfig,
  policies: readonly CompiledPolicy[],
): string[] {
  const { webhooks, imageReview, mode, platform } = cluster
  const system = UNVERIFIED_NAMESPACES.join(' and ')
  const notes = [
    safeSelectors
      ? `images in ${system}, and in namespaces labelled ${BREAK_GLASS_LABEL}, are not verified: restrict who can label namespaces`
      : `${system} are not excluded: while the functions are down, policies that fail closed can prevent the cluster from recovering`,
  ]
  const { title, exclusion } = platform === undefined ? {} : PLATFORMS[platform]
  if (safeSelectors && exclusion !== undefined) {
    const { key, values = [] } = exclusion
    notes.push(
      key === NAMESPACE_NAME_LABEL
        ? `images in ${title}'s own namespaces (${values.join(', ')}) are not verified: restrict who can create namespaces of these names`
        : `images in namespaces labelled ${key}: ${values.join(' or ')} are not verified. ${title} puts that label on its own namespaces`,
    )
  }
  if (safeSelectors && policies.some(({ kind }) => isValidatingKind(kind))) {
    notes.push('ValidatingPolicies are not enforced in those namespaces either')
  }
  if (policies.some(({ kind }) => isMutatingKind(kind))) {
    if (safeSelectors) notes.push('MutatingPolicies change nothing in those namespaces')
    if (mode === 'audit')
      notes.push('mode audit: MutatingPolicies only warn of what they would change')
  }
  if (webhooks?.objectSelector !== undefined) {
    notes.push(
      'webhooks.objectSelector excludes objects by label, so anyone who creates an object can bypass verification',
    )
  }
  if (forceIgnore) {
    notes.push(
      'every webhook fails open: while the functions are down, everything is admitted unverified',
    )
  }
  const onTrial = policyKeys(policies.filter(isOnTrial))
  if (onTrial.length > 0 && !forceIgnore) {
    notes.push(
      `the webhooks of ${joinPolicies(onTrial)} fail open while their policies do not deny: regenerate the webhooks when you switch those policies to Deny`,
    )
  }
  if (onTrial.length > 0 && imagePolicy) {
    notes.push(
      'ImagePolicyWebhook denies Pods while the functions are down, even if no policy has the action Deny yet',
    )
  }
  if (mode === 'audit' && !forceIgnore) {
    notes.push(
      'mode audit: the functions deny nothing, but while they are down, policies that fail closed still block requests; use --force-ignore to fail open, and regenerate the webhooks before you enforce',
    )
  }
  if (imageReview !== undefined && !imagePolicy) {
    notes.push(
      'imageReview is enabled, but these files do not configure ImagePolicyWebhook: add --image-policy',
    )
  }
  return [...notes, ...listPlatformNotes(cluster)]
}

/** Warnings for the operator about ImagePolicyWebhook. */
export function imagePolicyWebhookNotes(
  { service }: SetupOptions,
  { notes }: ImagePolicyWebhookSetup,
): readonly string[] {
  return service === undefined
    ? notes
    : [
        ...notes,
        `calls endpoint directly, not --service ${service}: its kubeconfig cannot refer to a Service`,
      ]
}
