import { NOT_LISTED } from '../../apiserver/verified-list.ts'
import { IS_MARKED } from '../digest-map/conditions.ts'
import type { WebhookCondition } from '../types.ts'
import { NOT_THE_LIST_FORMS } from './conditions.ts'
import { GRANT_REASON, VERIFIED_GROUP } from './names.ts'
import { formatStart } from './passing/condition.ts'

// Only this file looks into the text of the verified list's match conditions. It reads those that a
// cluster has stored, which any release may have written. The generator never needs it, because it
// has the hashes before it writes any CEL.

const ASKED_HASH = /\.resource\('([0-9a-f]+)'\)/

/** True if this CEL looks something up in the verified list. */
export function usesList(expression: string): boolean {
  return expression.includes(VERIFIED_GROUP)
}

/** True if the lookup counts only when the authorizer's reason names the list's binding. */
export function readsGrantReason(expression: string): boolean {
  return expression.includes(GRANT_REASON)
}

/** The hash under which this CEL looks up the verified list. */
export function findAskedHash(expression: string): string | undefined {
  return ASKED_HASH.exec(expression)?.[1]
}

export function asksForHash(expression: string, hash: string): boolean {
  return expression.includes(`'${hash}'`)
}

/** Replaces each digit of the hashes that this CEL looks up by 0. */
export function blankAskedHashes(expression: string): string {
  return expression.replace(new RegExp(ASKED_HASH, 'g'), (asked, hash: string) =>
    asked.replace(`'${hash}'`, `'${'0'.repeat(hash.length)}'`),
  )
}

/** True if both conditions look up the verified list, and are equal except for the hash. */
export function differOnlyInHash(one: WebhookCondition, other: WebhookCondition): boolean {
  const strip = ({ expression }: WebhookCondition) => expression.replace(ASKED_HASH, '')
  return one.name === NOT_LISTED && strip(one) === strip(other)
}

/** True for both forms of the condition that `notTheListCondition` returns. */
export function skipsOnlyTheList({ expression }: WebhookCondition): boolean {
  return NOT_THE_LIST_FORMS.some((each) => each.expression === expression)
}

/** True if a twin with this condition gets the Pods that the digest map has marked. */
export function selectsMarkedPods({ expression }: WebhookCondition): boolean {
  return expression.includes(IS_MARKED)
}

/** The hash of the list that a generated condition asks for. Undefined for any other condition. */
export function findPassingHash({ expression }: WebhookCondition): string | undefined {
  const code = expression.replace(/^\/\/[^\r\n]*\n/, '')
  const hash = findAskedHash(code)
  return hash !== undefined && code.startsWith(formatStart(hash)) ? hash : undefined
}
