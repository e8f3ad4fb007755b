import type { AdmissionStatus } from '../admission/types.ts'
import {
  MAX_CAUSE_CHARS,
  MAX_LISTED_ERRORS,
  MAX_MESSAGE_CHARS,
  MAX_WARNING_CHARS,
} from '../limits/review.ts'
import type { OutcomeStatus } from '../seal/types.ts'
import { truncate } from '../truncate.ts'
import type { ValidationAction } from './types.ts'

/**
 * How many characters of a denial fit into a controller's event. Events are cut at about a
 * kilobyte, and start with the name of the webhook.
 */
const MAX_EVENT_CHARS = 850

/** An image that failed a policy. */
export interface FailedImage {
  image: string
  /** Its attestors' reasons; empty if the policy's message says it all. */
  reason: string
}

/** The most containers in one list. */
const MAX_LISTED_PLACES = 5

/** The most images that are named again beside their containers. More would not fit into an event. */
const MAX_REPEATED_IMAGES = 3

/** Where an object has an image. */
export interface ImageUse {
  image: string
  /** Such as `init container migrate`. */
  place: string
}

/** The reasons to admit a failure under Deny, each with what its warning says. */
const EXCUSES = {
  /** The object failed before this update too, which adds no image. */
  preexisting: 'already failing before this update',
  /** A kubelet runs a static Pod whatever admission says, and a denial would only hide it. */
  'mirror-pod':
    'admitted, because this mirrors a static Pod that the node runs anyway; change its manifest on the node',
} as const

export type Excuse = keyof typeof EXCUSES

/** The result of one policy for one request. */
export interface PolicyResult {
  /** The name used in messages. */
  policy: string
  /** `namespace/name` of a namespaced policy; defaults to the name. */
  key?: string
  /** The policy is not an image policy. */
  isValidating?: true
  isDefaultDeny?: true
  /** The signers' policies whose failures or errors this result only repeats. */
  sameCauseAs?: readonly string[]
  validationActions: readonly ValidationAction[]
  status: OutcomeStatus
  /** `success`, or why not. */
  message: string
  /** Which images failed, why, and what to do. It follows the message of a failure, and replaces that of an error. */
  summary?: string | undefined
  /** Nothing but an outage has kept the policy from passing. */
  isOutage?: true
  /** What to do instead of waiting. It ends a denial whose only cause is an outage. */
  outageAdvice?: string
  /** The policy's own audit annotations. */
  auditAnnotations?: Readonly<Record<string, string>>
  /** The policy was not applied because its match conditions failed and its failurePolicy is Ignore. */
  failedOpen?: true
  /** Why the failure does not deny the request. */
  excuse?: Excuse
  /** A text for each exception that would have applied but for its expiry or a digest. */
  ended?: readonly string[]
  /** Describes what exceptions exempted. */
  exempted?: string
  /** Where the policy failed: the images, as far as they are known. */
  images?: readonly FailedImage[]
  /** Where the object has the images that failed. */
  uses?: readonly ImageUse[]
}

/** `Policy <name> failed: <message> (<summary>)`, or `Policy <name> error: <summary or message>`. */
export function sentence(result: PolicyResult): string {
  if (result.failedOpen) return `Policy ${result.policy} not applied: ${result.message}`
  const { policy, status, message, isOutage } = result
  const summary = result.summary && `${result.summary}${isOutage ? '; try again later' : ''}`
  const remarks = listRemarks(result)
  return status === 'error'
    ? `Policy ${policy} error: ${withRemarks(summary ?? message, remarks)}`
    : `Policy ${policy} failed: ${withRemarks(message, summary ? [summary, ...remarks] : remarks)}`
}

/** Leaves out the digest of an image that has a tag, and shortens that of any other. */
export function shortenImages(text: string): string {
  return text
    .replace(/(:[\w.-]{1,128})@sha256:[0-9a-f]{64}/g, '$1')
    .replace(/(@sha256:[0-9a-f]{12})[0-9a-f]{52}/g, '$1…')
}

/** True if the sentences of `others` already say why this default-deny policy does not pass. */
export function isRepeat({ sameCauseAs }: PolicyResult, others: readonly PolicyResult[]): boolean {
  const isTold = (key: string) =>
    others.some((each) => !each.isValidating && resultKey(each) === key)
  return sameCauseAs?.every(isTold) ?? false
}

/**
 * Joins the sentences of several policies, and gives a summary that they share only once. Digests
 * are left out if the text would not fit into an event, and no policy crowds out the others.
 *
 * @param followingChars the length of what follows the text in an event
 */
export function joinSentences(
  results: readonly PolicyResult[],
  maxChars: number,
  followingChars = 0,
): string {
  const distinct = results.map((result, at) => {
    const { summary } = result
    const first = summary && results.slice(0, at).find((each) => each.summary === summary)
    // The advice to try again is given once, and only if an outage is why every policy failed.
    const { isOutage, ...rest } = result
    if (result.status === 'fail' && isRepeat(result, results)) {
      const message = `same cause as policy ${result.sameCauseAs?.join(' and ')}`
      return { ...rest, message, summary: undefined }
    }
    if (first) return { ...rest, summary: `same cause as policy ${first.policy}` }
    return results.every((each) => each.isOutage) ? result : rest
  })
  const whole = distinct.map(sentence).join('; ')
  if (whole.length + followingChars <= MAX_EVENT_CHARS) return whole
  const short = distinct.map((each) =>
    sentence({ ...each, summary: each.summary && shortenImages(each.summary) }),
  )
  const text = short.join('; ')
  if (text.length <= maxChars) return text
  const room = maxChars - '; '.length * (short.length - 1)
  const share = Math.max(MAX_WARNING_CHARS, Math.floor(room / short.length))
  return truncate(short.map((each) => truncate(each, share)).join('; '), maxChars)
}

/** The clause that follows the sentences, and says which containers have the images that failed. */
export function locateImages(results: readonly PolicyResult[]): string {
  const uses = results.flatMap((result) => result.uses ?? [])
  const images = [...new Set(uses.map(({ image }) => shortenImages(image)))]
  if (images.length === 0) return ''
  const locate = (name: string) =>
    `image ${name} is in ${listPlaces(uses.filter(({ image }) => shortenImages(image) === name))}`
  const text =
    images.length > 1 && images.length <= MAX_REPEATED_IMAGES
      ? images.map(locate).join(', ')
      : `the ${images.length > 1 ? 'images are' : 'image is'} in ${listPlaces(uses)}`
  return truncate(`; ${text}`, MAX_CAUSE_CHARS)
}

function listPlaces(uses: readonly ImageUse[]): string {
  const places = [...new Set(uses.map(({ place }) => place))]
  const more = places.length - MAX_LISTED_PLACES
  const shown = [...places.slice(0, MAX_LISTED_PLACES), ...(more > 0 ? [`${more} more`] : [])]
  return [shown.slice(0, -1).join(', '), shown.at(-1)].filter(Boolean).join(' and ')
}

/** The exceptions that have ended, and why the failure does not deny. */
export function listRemarks({
  ended = [],
  excuse,
}: Pick<PolicyResult, 'ended' | 'excuse'>): string[] {
  return [...ended, ...(excuse ? [EXCUSES[excuse]] : [])]
}

export function withRemarks(message: string, remarks: readonly string[] = []): string {
  return remarks.length === 0 ? message : `${message} (${remarks.join('; ')})`
}

/**
 * The status that `kubectl` shows: one sentence per denying policy, and a cause per image. Its code
 * tells a program whether to try again. It has no `retryAfterSeconds`, on which clients would repeat
 * the request ten times before they report anything.
 *
 * @param reservedChars room for what the response adds to the message
 */
export function denialStatus(denials: readonly PolicyResult[], reservedChars = 0): AdmissionStatus {
  const isOutage = denials.every((denial) => denial.isOutage)
  const advice = isOutage ? denials.find((each) => each.outageAdvice)?.outageAdvice : undefined
  const where = locateImages(denials)
  const end = where + (advice ? `; ${truncate(advice, MAX_CAUSE_CHARS)}` : '')
  const maxChars = MAX_MESSAGE_CHARS - end.length - reservedChars
  return {
    status: 'Failure',
    code: isOutage ? 503 : 403,
    reason: isOutage ? 'ServiceUnavailable' : 'Forbidden',
    message: joinSentences(denials, maxChars, where.length + reservedChars) + end,
    details: {
      causes: denials.slice(0, MAX_LISTED_ERRORS).flatMap(causesOf).slice(0, MAX_LISTED_ERRORS),
    },
  }
}

/** One for each image that the policy is known to have failed for, else one for the policy. */
function causesOf(denial: PolicyResult): Causes {
  const reason = `${denial.isValidating ? 'Validation' : 'ImageVerification'}${denial.status === 'error' ? 'Error' : 'Failed'}`
  const text = sentence({ ...denial, summary: undefined })
  const field = resultKey(denial)
  const images = (denial.images ?? []).map(({ image, reason: why }) => ({
    reason,
    field: `${field}[${image}]`,
    message: truncate(why === '' ? text : `${text} (${why})`, MAX_CAUSE_CHARS),
  }))
  return images.length > 0 ? images : [{ reason, field, message: truncate(text, MAX_CAUSE_CHARS) }]
}

type Causes = NonNullable<AdmissionStatus['details']>['causes']

/** The key that results are ordered and reported by. */
export function resultKey({ key, policy }: PolicyResult): string {
  return key ?? policy
}
