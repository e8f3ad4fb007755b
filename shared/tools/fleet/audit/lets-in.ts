/** What a change of the policies, the config and the trusted roots lets in. */
export interface LetsIn {
  /** True only if all was compared, and no difference can get a request admitted that was denied. */
  isNothingNew: boolean
  changes: readonly ListedChange[]
  /** What was left out of the comparison, and why. */
  notCompared: readonly string[]
}

export interface ListedChange {
  /** `unclassified`: it may or may not let in more, so a person has to read it. */
  type: 'loosening' | 'unclassified'
  message: string
  /** Absent if it is in the policies of every cluster, or in the rest of the config. */
  clusters?: readonly string[]
  /** It is an exception without images or without an end. */
  isUnlimited?: true
}
