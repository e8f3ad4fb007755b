import { stringAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'

// The MutatingAdmissionPolicy of the digest map marks a new Pod whose owner is in the map. Mutate
// then says in the mark whether the map is needed, and the policy reads that when it runs again.
// Anybody can write the mark, so it decides no verdict.

export const MARK_ANNOTATION = 'countersign.dev/digest-map'

/** The first word of a mark. After `needed` and `used` come tags, separated by spaces. */
export const MARK = {
  /** No mutating webhook has answered. The map may supply any digest. */
  waiting: 'waiting',
  /** Mutate could not reach the registry of these tags. The map may supply only their digests. */
  needed: 'needed',
  /** Mutate has answered, and has left nothing to the map. */
  notNeeded: 'not-needed',
  /** A tag could not be pinned for a lasting reason, such as its deletion. No later call changes that. */
  refused: 'refused',
  /** The digests of these tags came from the map. */
  used: 'used',
} as const

export interface Mark {
  /** One of `MARK`, unless somebody else has written the annotation. */
  state: string
  tags: string[]
}

export function readMark(pod: JsonObject | null): Mark | undefined {
  const text = stringAt(pod, 'metadata', 'annotations', MARK_ANNOTATION)
  const [state = '', ...tags] = text.split(' ')
  return text === '' ? undefined : { state, tags }
}

export function formatMark({ state, tags }: Mark): string {
  return [state, ...tags].join(' ')
}
