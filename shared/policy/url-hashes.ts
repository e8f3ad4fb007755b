import { goJson, type JsonValue } from '../json.ts'
import { asksLabels } from './selector.ts'
import { isImagePolicy, type PolicyOutline, URL_HASH_SUFFIX } from './types.ts'

/** What a webhook's URL says about the policies that it was generated from: prefixes of SHA-256 hex. */
export interface UrlHashes {
  /** Of the cluster's policies and exceptions. */
  policySet: string
  /** Of the `selectorKey` that the webhook's namespaceSelector has from its policies. */
  selector: string
  /** Of `describeLabelWebhooks`. */
  labelWebhooks: string
}

/** The length of each hash. */
export const URL_HASH_CHARS = 12

/** Writes the hashes as one segment of a path. */
export function formatUrlHashes({ policySet, selector, labelWebhooks }: UrlHashes): string {
  return `${policySet}-${selector}-${labelWebhooks}${URL_HASH_SUFFIX}`
}

/** Reads a segment that ends in `URL_HASH_SUFFIX`. A missing part is empty, and equals no hash. */
export function parseUrlHashes(segment: string): UrlHashes {
  const [policySet = '', selector = '', labelWebhooks = ''] = segment
    .slice(0, -URL_HASH_SUFFIX.length)
    .split('-')
  return { policySet, selector, labelWebhooks }
}

const TRIAL_END = `-trial${URL_HASH_SUFFIX}`

/** Marks the segment of a webhook that fails open because all of its policies are on trial. */
export function markTrial(segment: string): string {
  return segment.replace(URL_HASH_SUFFIX, TRIAL_END)
}

/** True for a segment that `markTrial` has marked, and for a path that ends in one. */
export function hasTrialMark(path: string | undefined): boolean {
  return path?.endsWith(TRIAL_END) === true
}

/** True for a cluster-wide policy whose webhook selects namespaces by more than their name. */
export function selectsByLabels({ namespace, matchConstraints }: PolicyOutline): boolean {
  return namespace === undefined && asksLabels(matchConstraints.namespaceSelector ?? {})
}

/**
 * Describes the requests that policies which select by labels need to be sent. While this stays the
 * same, webhooks generated from other policies still send each of them all that it needs. No
 * webhook leaves a MutatingPolicy to another on that ground, so those do not count.
 */
export function describeLabelWebhooks(policies: readonly PolicyOutline[]): string {
  const needs = policies
    .filter((each) => selectsByLabels(each) && !each.mutations)
    .map((policy) => {
      const conditions = policy.matchConditions.map(({ expression }) => expression.source)
      // Constraints are JSON by construction; interfaces just have no index signature.
      return goJson([
        policy.matchConstraints as unknown as JsonValue,
        conditions,
        policy.failurePolicy,
        // The webhooks of image policies leave out objects that a controller owns.
        ...(isImagePolicy(policy) ? [] : [policy.kind]),
      ])
    })
  return [...new Set(needs)].sort().join('\n')
}
