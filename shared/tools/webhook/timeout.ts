import { DEFAULT_TIMEOUT_SECONDS, MAX_TIMEOUT_SECONDS } from '../../limits/review.ts'
import { denies } from '../../policy/decide.ts'
import type { Entry } from './entries.ts'
import { describePolicy, mutates, type PolicySource } from './sources.ts'
import type { WebhookNote, WebhookOptions, WebhookPhase } from './types.ts'

/** The most seconds that a webhook which enforces nothing gets in each phase. */
export type TrialLimits = Record<WebhookPhase, number>

/** The limits of the trials that leave a Pod the time to get past them while the functions hang. */
export interface Shortened {
  limits: TrialLimits
  /** The policies of the webhooks to which the limits apply. */
  sources: ReadonlySet<PolicySource>
  /** The trials that a Pod can meet together with a twin. They do not get the timeout of a slower signer. */
  besideTwins: ReadonlySet<PolicySource>
  /** Present if the other webhooks that fail open would take too long even beside the shortest trials. */
  open?: OpenLimit | undefined
}

/** The most seconds, in each phase, for the webhooks of these policies. */
export interface OpenLimit {
  seconds: number
  sources: ReadonlySet<PolicySource>
}

/** With the digest map, no trial gets more in mutate, where a Pod can wait for it twice. */
export const TRIAL_MUTATE_SECONDS = 5

/** A default-deny policy may evaluate its signers' policies, so it gets as long as the slowest. */
export function getTimeout(
  entry: Entry,
  phase: WebhookPhase,
  options: WebhookOptions,
  shortened?: Shortened,
): number {
  const usual = options.timeouts?.[`${phase}Seconds`] ?? DEFAULT_TIMEOUT_SECONDS
  const isBesideTwin =
    enforcesNothing(entry) && entry.sources.some((each) => shortened?.besideTwins.has(each))
  const wanted = [entry.timeoutSeconds, ...(isBesideTwin ? [] : (entry.signerTimeouts ?? []))]
  const longest = Math.max(1, ...wanted.map((each) => each ?? usual))
  const seconds = Math.min(MAX_TIMEOUT_SECONDS, longest)
  if (!enforcesNothing(entry)) {
    const open = shortened?.open
    const isLimited = open && entry.sources.some((each) => open.sources.has(each))
    return isLimited ? Math.min(seconds, open.seconds) : seconds
  }
  if (shortened && entry.sources.some((each) => shortened.sources.has(each)))
    return Math.min(seconds, shortened.limits[phase])
  const isCapped = phase === 'mutate' && options.replacements?.hasDigestMap
  return isCapped ? Math.min(seconds, TRIAL_MUTATE_SECONDS) : seconds
}

/**
 * True if a call that times out changes no verdict. Any other webhook that fails open would admit
 * more, or mutate less, with a shorter timeout.
 */
export function enforcesNothing({ identity, sources }: Entry): boolean {
  return (
    identity.failure === 'ignore' && sources.every((each) => !mutates(each) && !denies(each.base))
  )
}

/** Tells the policies that fail open that they may have less time than they state. */
export function noteShortened(shortened: Shortened | undefined): WebhookNote[] {
  const { seconds, sources = [] } = shortened?.open ?? {}
  return [...sources].map((source) => ({
    path: describePolicy(source),
    message: `fails open after at most ${seconds} s, because the timeouts of the webhooks that fail open would add up to the API server's own limit: let more policies share a webhook, or set failurePolicy: Fail`,
  }))
}
