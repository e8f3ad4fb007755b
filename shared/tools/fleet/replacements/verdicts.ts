import type { VerifiedList } from '../../webhook/replacements/lists.ts'

/**
 * `pass`: every policy of the list has passed these images. `unavailable`: a registry or a key
 * service did not answer, and nothing else speaks against them. Anything else is `rejected`.
 */
export type EntryVerdict =
  | {
      status: 'pass'
      /** No policy covers any of the images, so the pass shows no access to a registry or a key. */
      isUncovered?: true
    }
  | {
      status: 'rejected' | 'unavailable'
      /** The key of the policy that did not pass, if it was a single one. */
      policy?: string | undefined
      message: string
      /** It is rejected because the spec has no digest for this image, which the policy covers. */
      tag?: string | undefined
      /** It is rejected because a registry or a key service has refused, which may be our login's fault. */
      lacksAccess?: true
      /** Nothing speaks against the images but that our login could not look at them. */
      lacksLogin?: true
    }

/** The images of an owned Pod, running or yet to be made, under the policies of one list. */
export interface EntryResult {
  hash: string
  name: string
  /** The top owners of such Pods, as `namespace/Kind/name`. Empty if the cluster showed none. */
  workloads: readonly string[]
  verdict: EntryVerdict
}

/** What a refresh learns from a cluster's Pods and templates. */
export interface EntryResults {
  /** One for each hash and name. */
  entries: readonly EntryResult[]
  /** False if an entry that is absent here may still belong to a workload. */
  isComplete: boolean
  /** What could not be listed, a sentence each. */
  gaps: readonly string[]
}

/**
 * Lists a cluster and judges its entries. `stored` are those of the cluster's list: where the
 * listing is incomplete they are judged too, so that a revocation reaches them, and one that passes
 * is left out of the result.
 *
 * `openAudit(deployment, target, { platform, signal })` in `functions/fleet/audit.ts` returns this
 * function as `judgeEntries`, beside an `audit()` that shares its listing and its verifications.
 */
export type EntryVerifier = (
  lists: readonly VerifiedList[],
  stored?: readonly Pick<EntryResult, 'hash' | 'name'>[],
) => Promise<EntryResults>
