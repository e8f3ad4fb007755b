import { fromBase64, toBase64, utf8 } from '../../../bytes.ts'
import { objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { HIDDEN, hideCredentials } from '../../../url-credentials.ts'
import { LAST_APPLIED } from '../../apiserver/merge/last-applied.ts'
import type { SkippedPolicy } from '../report.ts'

/** Anything shorter turns up in a message by chance. */
const MIN_HIDDEN_CHARS = 6

export type MessageMask = (message: string) => string

/**
 * Takes the values of these Secrets out of a message, and then applies `next`. A `messageExpression`
 * can quote what a policy reads, and so can an error.
 */
export function createMask(
  secrets: readonly (JsonObject | undefined)[],
  next: MessageMask = hideCredentials,
): MessageMask {
  const textsAt = (field: string) =>
    secrets
      .flatMap((each) => Object.values(objectAt(each, field)))
      .filter((each) => typeof each === 'string')
  // CEL sees base64 alone, in its canonical form, and kubectl's copy of the whole Secret.
  const values = [
    ...textsAt('data').flatMap((each) => fromBase64(each.replace(/\s/g, '')) ?? []),
    ...textsAt('stringData').map(utf8),
  ]
    .map(toBase64)
    .concat(secrets.map((each) => stringAt(each, 'metadata', 'annotations', LAST_APPLIED).trim()))
    .filter(({ length }) => length >= MIN_HIDDEN_CHARS)
    .sort((a, b) => b.length - a.length)
  return (message) => next(values.reduce((rest, value) => rest.replaceAll(value, HIDDEN), message))
}

/** Under `failurePolicy: Ignore`, the reason for a skip is an expression's error. */
export function maskSkip(skip: SkippedPolicy, mask: MessageMask): SkippedPolicy {
  const reason = mask(skip.reason)
  if (reason === skip.reason) return skip
  return { ...skip, reason, ...(skip.plainReason && { plainReason: mask(skip.plainReason) }) }
}
