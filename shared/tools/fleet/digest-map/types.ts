import type { MappedTag } from '../../webhook/digest-map/format.ts'
import type { Entry } from '../verified-list/role.ts'

/** Digests by tag. */
export type Digests = ReadonlyMap<string, string>

/** One of an owner's next Pods, with a digest for each of its tags. */
export interface PinnedPod {
  digests: Digests
  /** The entries that it looks up, apart from those of trials. It is mapped only with those that are required. */
  needs: readonly (Pick<Entry, 'hash' | 'name'> & { isRequired: boolean })[]
}

/** A line that the map should have, if the namespace's owners agree on the tag's digest. */
export type WantedFallback = Pick<MappedTag, 'owner' | 'tag'>

/** An owner's next Pods with the digests of its newest Pod, of the stored map and of today. */
export interface OwnerChoices
  extends Pick<MappedTag, 'namespace' | 'owner'>,
    Record<'running' | 'stored' | 'today', readonly PinnedPod[]> {
  /** Every tag was resolved, and the Pods in `running` and `today` have passed or failed. */
  isSettled: boolean
  /** All tags of its next Pods, with or without a digest. */
  tags: readonly string[]
  fallbacks: readonly WantedFallback[]
}
