import type { ClusterConfig } from '#functions/deployment/config.ts'
import { BREAK_GLASS_LABEL, UNVERIFIED_NAMESPACES } from '#shared/webhook/safe-namespaces.ts'
import type { ImagePolicyWebhookSetup } from './image-review.ts'
import type { SetupOptions } from './options.ts'

/** Warnings for the operator about what bypasses the webhooks and what fails open. */
export function safetyNotes(
  { safeSelectors, forceIgnore, imagePolicy }: SetupOptions,
  { webhooks, imageReview, mode }: ClusterConfig,
): string[] {
  const system = UNVERIFIED_NAMESPACES.join(' and ')
  const notes = [
    safeSelectors
      ? `nothing in ${system}, and nothing in namespaces with the label ${BREAK_GLASS_LABEL}, is verified: keep the right to label namespaces to few`
      : `${system} are asked about like all namespaces: while the functions are down, policies that fail closed may keep the cluster from mending itself`,
  ]
  if (webhooks?.objectSelector !== undefined) {
    notes.push(
      'webhooks.objectSelector leaves objects out by labels, which whoever makes them may choose',
    )
  }
  if (forceIgnore) {
    notes.push(
      'every webhook fails open: while the functions are down, everything is admitted unverified',
    )
  }
  if (mode === 'audit' && !forceIgnore) {
    notes.push(
      'mode audit: the functions deny nothing, but while they are down, policies that fail closed refuse all the same; --force-ignore writes webhooks that fail open, to be written again before you enforce',
    )
  }
  if (imageReview !== undefined && !imagePolicy) {
    notes.push(
      'imageReview is on, and nothing here makes the API server ask: --image-policy writes that, too',
    )
  }
  return notes
}

/** Warnings for the operator about the review plugin. */
export function imagePolicyWebhookNotes(
  { service }: SetupOptions,
  { notes }: ImagePolicyWebhookSetup,
): readonly string[] {
  return service === undefined
    ? notes
    : [
        ...notes,
        `calls endpoint itself, and not --service ${service}: a kubeconfig of an API server names no Services`,
      ]
}
