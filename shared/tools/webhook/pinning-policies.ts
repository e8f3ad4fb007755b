import { namesSigner } from '../../policy/analysis/signers.ts'
import { denies } from '../../policy/decide.ts'
import { mayPin } from '../../policy/may-pin.ts'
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
