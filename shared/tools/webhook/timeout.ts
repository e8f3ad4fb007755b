import { DEFAULT_TIMEOUT_SECONDS, MAX_TIMEOUT_SECONDS } from '../../limits/review.ts'
import type { Entry } from './entries.ts'
import { checksImages } from './sources.ts'
import type { WebhookOptions, WebhookPhase } from './types.ts'

/**
 * With the usual timeout, one image policy on trial would take the time of the twins in a silent
 * network, and so turn the digest map off for the policies that deny.
 */
const TRIAL_MUTATE_SECONDS = 5

export function getTimeout(entry: Entry, phase: WebhookPhase, options: WebhookOptions): number {
  const isShortened =
    phase === 'mutate' && options.replacements?.hasDigestMap === true && enforcesNothing(entry)
  const usual = options.timeouts?.[`${phase}Seconds`] ?? DEFAULT_TIMEOUT_SECONDS
  const seconds =
    entry.timeoutSeconds ?? (isShortened ? Math.min(usual, TRIAL_MUTATE_SECONDS) : usual)
  return Math.min(MAX_TIMEOUT_SECONDS, Math.max(1, seconds))
}

function enforcesNothing({ identity, sources }: Entry): boolean {
  return (
    identity.failure === 'ignore' &&
    sources.every((each) => checksImages(each) && !each.base.validationActions.includes('Deny'))
  )
}
