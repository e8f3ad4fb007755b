import { type CompiledPolicy, LOADED_MEMBERS, type PolicyOutline } from './types.ts'

/**
 * A set of policies, arranged so that a request finds the few that can matter to it, and loads no
 * others. `analysis/create-index.ts` makes it.
 */
export interface PolicyIndex {
  /** The policies that any request may need. */
  always: readonly CompiledPolicy[]
  groups: readonly PolicyGroup[]
  /** One policy of the groups for each kind of signer. They tell which code requests will need. */
  samples: readonly CompiledPolicy[]
}

/**
 * Cluster-wide image policies that are proved to pass a request in which they match no image. They
 * have the same outline apart from their names and hashes, so they all have the same result then,
 * also if a match condition ends in an error.
 */
export interface PolicyGroup {
  /** The proof holds only for an object that has containers. */
  needsContainers: boolean
  /** At least one. */
  members: readonly IndexedPolicy[]
}

export interface IndexedPolicy extends Pick<CompiledPolicy, 'name' | 'hash'> {
  /** Each image that the policy matches has a spelling that starts with one of these, pinned or not. */
  repositories: readonly string[]
  /** Returns the same object every time. */
  load(): CompiledPolicy
}

/** An index in which every request needs every policy. */
export function withoutIndex(policies: readonly CompiledPolicy[]): PolicyIndex {
  return { always: policies, groups: [], samples: [] }
}

const LOADED: ReadonlySet<string> = new Set(LOADED_MEMBERS)

export function toOutline(policy: CompiledPolicy): PolicyOutline {
  const members = Object.entries(policy).filter(([name]) => !LOADED.has(name))
  // These are the members of the policy without those that the type omits.
  return Object.fromEntries(members) as unknown as PolicyOutline
}

const outlines = new WeakMap<PolicyIndex, readonly PolicyOutline[]>()

/** Every policy and variant of the index. This loads one policy of each group. */
export function listIndexOutlines(index: PolicyIndex): readonly PolicyOutline[] {
  const all = outlines.get(index) ?? [...index.always, ...index.groups.flatMap(listGroupOutlines)]
  outlines.set(index, all)
  return all
}

function listGroupOutlines({ members }: PolicyGroup): PolicyOutline[] {
  const first = members[0] && toOutline(members[0].load())
  return first ? members.map(({ name, hash }) => ({ ...first, name, hash })) : []
}

/** Loads every policy and variant of the index. */
export function loadIndexed({ always, groups }: PolicyIndex): CompiledPolicy[] {
  return [...always, ...groups.flatMap(({ members }) => members.map((each) => each.load()))]
}
