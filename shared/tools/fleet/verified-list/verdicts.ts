import type { MappedTag } from '../../webhook/digest-map/format.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'
import type { OwnerChoices } from '../digest-map/types.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'
import type { Entry } from './role.ts'

/**
 * `pass`: every policy of the list has passed these images. `unavailable`: a registry or a key
 * service did not answer, and no other failure was found. Anything else is `rejected`.
 */
export type EntryVerdict =
  | {
      status: 'pass'
      /**
       * No policy covers any of the images, so the pass does not prove access to a registry or a
       * key.
       */
      isUncovered?: true
      /**
       * An image passes only by an exception for its tag, which ends at this time. It is in epoch
       * milliseconds, or infinite.
       */
      exemptUntil?: number
    }
  | {
      status: 'rejected' | 'unavailable'
      /** The key of the policy that did not pass, if it was a single one. */
      policy?: string | undefined
      message: string
      /** It is rejected because the spec has no digest for this image, which the policy covers. */
      tag?: string | undefined
      /**
       * It is rejected because a registry or a key service has refused, perhaps because of our
       * credentials.
       */
      lacksAccess?: true
      /** The only failure is that our credentials could not read the images. */
      lacksLogin?: true
      /** It is unavailable because the refresh could not go on, or wait, any longer. */
      isLate?: true
      /** It is rejected because `policy`, a MutatingPolicy that fails open, may replace an image. */
      isRewritten?: true
      /** It is rejected because `policy` blocks one of its digests, which no exception changes. */
      isBlocked?: true
      /**
       * It is rejected only because a comparison with the time changes before a new entry would expire.
       * An entry that expires by this time, in epoch milliseconds, is still right.
       */
      passesUntil?: number
    }

/** The result for the images of an owned Pod, running or future, under one webhook's policies. */
export interface EntryResult {
  hash: string
  name: string
  /** The top owners of such Pods, as `namespace/Kind/name`. Empty if no such Pod was found. */
  workloads: readonly string[]
  verdict: EntryVerdict
  /** No Pod or template was found that needs this stored entry, so it is not renewed. */
  isUnused?: boolean
  /** The entry is of a trial's webhook, so it only saves a call. */
  isTrial?: true
}

/** How many of a cluster's workloads would come back during an outage. */
export interface WorkloadCount {
  workloads: number
  comeBack: number
  /** Something was assumed because it could not be read or resolved, so fewer may come back. */
  isUpperBound?: true
  /** The cluster's own admission policies could not be read, and may stop some of those. */
  ignoresNativePolicies?: true
}

export interface RefreshedCount extends WorkloadCount {
  /** Of the workloads that the config has admission pin, those whose template still has a tag. */
  unpinned?: number
  /** The webhooks were not read, while every image was resolved. Another login may know more. */
  lacksWebhooks?: boolean
}

/** What a refresh learns from a cluster's Pods and templates. */
export interface EntryResults {
  /** There is one result for each hash and name. */
  entries: readonly EntryResult[]
  /** False if some workloads could not be listed, so a missing entry may still be needed. */
  isComplete: boolean
  /** One sentence for each resource that could not be listed. */
  gaps: readonly string[]
  /** The owners whose next Pods name tags that belong into the digest map. */
  choices?: readonly OwnerChoices[]
  /** Why some entries are late, and what to do about it. */
  whyLate?: string | undefined
  /**
   * Counts the workloads that would come back with these entries and mapped tags, as an audit
   * would. It gives undefined if not every workload was looked at.
   */
  count?: (
    files: DeployedCluster,
    entries: readonly Entry[],
    mapped?: readonly MappedTag[],
  ) => Promise<RefreshedCount | undefined>
}

/** An entry of the stored list. `until` is its expiry. */
export type StoredEntry = Pick<EntryResult, 'hash' | 'name'> & { until?: number }

/**
 * Lists a cluster and verifies the entries that it needs. `stored` has the entries of its verified
 * list. Those are verified too, so that revoked ones are removed. `mapped` has the tags of its
 * digest map.
 */
export type EntryVerifier = (
  lists: readonly ImageList[],
  stored?: readonly StoredEntry[],
  mapped?: readonly MappedTag[],
) => Promise<EntryResults>
