import { isForbidden, type KubeClient } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import { fieldAt, stringAt } from '../../../json/fields.ts'
import {
  GRANT_REASON,
  PINNED_VERB,
  UNLISTED_NAME,
  VERIFIED_ACCOUNT,
  VERIFIED_GROUP,
} from '../../webhook/verified-list/names.ts'
import { asksForHash, readsGrantReason } from '../../webhook/verified-list/read.ts'
import type { Entry } from './role.ts'

// A match condition skips the webhook only if the authorizer's reason names the binding of the
// verified list. That fails if another binding or authorizer answers first, or if Kubernetes
// rewords the reason. This file detects both cases with a SubjectAccessReview.

/** The prefix of the authorizer's reason when any RBAC binding has allowed a request. */
const RBAC_ALLOWS = 'RBAC: allowed by '

export type Grant =
  | { status: 'granted' }
  /** `reason` is the authorizer's own text, and may be empty. */
  | { status: 'other-reason' | 'refused'; reason: string }
  | { status: 'unknown'; isForbidden: boolean; message: string }

/**
 * Makes the same authorization check as these match conditions, for one stored entry. Returns
 * undefined if no condition both reads the authorizer's reason and looks up a stored hash. It never
 * throws.
 */
export async function reviewGrant(
  client: KubeClient,
  entries: readonly Entry[],
  conditions: readonly string[],
): Promise<Grant | undefined> {
  const reading = conditions.filter(readsGrantReason)
  const hashes = [...new Set(entries.map(({ hash }) => hash))]
  const asked = hashes.filter((hash) => reading.some((each) => asksForHash(each, hash)))
  const entry = entries.find(({ hash }) => asked.includes(hash))
  if (entry === undefined) return undefined
  try {
    const { isAllowed, reason } = await review(client, entry)
    if (!isAllowed) return { status: 'refused', reason }
    if (!reason.startsWith(GRANT_REASON)) return { status: 'other-reason', reason }
    // RBAC tries its bindings in any order, so a binding with a wildcard answers first only for
    // some Pods. A check of a name that is never listed always reveals such a binding.
    const other = await review(client, { ...entry, name: UNLISTED_NAME })
    const isOtherBinding =
      other.reason.startsWith(RBAC_ALLOWS) && !other.reason.startsWith(GRANT_REASON)
    return isOtherBinding ? { status: 'other-reason', reason: other.reason } : { status: 'granted' }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'creating a SubjectAccessReview')
    return { status: 'unknown', isForbidden: isForbidden(thrown), message }
  }
}

async function review(client: KubeClient, entry: Entry) {
  const { namespace, name } = VERIFIED_ACCOUNT
  const apiVersion = 'authorization.k8s.io/v1'
  const spec = {
    user: `system:serviceaccount:${namespace}:${name}`,
    // CEL's `serviceAccount()` gives these two groups, and not `system:authenticated`.
    groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`],
    resourceAttributes: {
      group: VERIFIED_GROUP,
      resource: entry.hash,
      name: entry.name,
      verb: PINNED_VERB,
    },
  }
  const { body } = await client.create(
    { apiVersion, resource: 'subjectaccessreviews', namespace: '' },
    { apiVersion, kind: 'SubjectAccessReview', spec },
  )
  const isAllowed = fieldAt(body, 'status', 'allowed') === true
  return { isAllowed, reason: stringAt(body, 'status', 'reason') }
}
