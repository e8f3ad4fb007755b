import { namesSigner } from '../../policy/analysis/signers.ts'
import { denies } from '../../policy/decide.ts'
import { mayPin } from '../../policy/may-pin.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { groupsOf } from '../grouped.ts'
import { acceptsMutating } from './rejected.ts'
import { checksImages, type PolicySource } from './sources.ts'
import type { WebhookOptions } from './types.ts'

/**
 * True if an image policy gets a mutating webhook. As in Kyverno, one with `mutateDigest` does. So
 * does one that pins a tag for an exception which names its digest, unless the platform refuses such
 * webhooks, so that its users write all digests themselves.
 */
export function needsPinningWebhook(source: PolicySource, options: WebhookOptions): boolean {
  const { base } = source
  if (!checksImages(source)) return false
  if (base.mutateDigest || options.onMissing === 'deny') return true
  return mayPin(base) && denies(base) && !namesSigner(base) && acceptsMutating(options)
}

/** What says where the API server may see digests that mutate has added. */
export interface AddedDigests {
  /** They name the images in other fields than those of containers and volumes. */
  extractors: CompiledPolicy['images']
}

/**
 * Undefined if no policy pins. A trial does not count, or it would make Pods need the functions. Once
 * it denies, its webhook is stale until the sync, and so gets the ValidatingPolicies evaluated too.
 */
export function findAddedDigests(
  sources: readonly PolicySource[],
  options: WebhookOptions,
): AddedDigests | undefined {
  const pinning = sources.filter((each) => denies(each.base) && needsPinningWebhook(each, options))
  if (pinning.length === 0) return undefined
  const all = pinning.flatMap(({ base }) => base.images)
  return { extractors: groupsOf(all, ({ expression }) => expression.source).map(([one]) => one) }
}
