import { sha256, toHex, utf8 } from '../../../bytes.ts'
import { canonicalJson } from '../../../json.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { toHashedPolicy } from './hashed-policy.ts'

// A webhook looks up the verified list by an RBAC check whose resource is the list's hash. A
// refresh cannot read webhooks, so the hash itself has to encode what the match condition relies
// on.

/** 80 bits for the policies and the settings. */
const POLICIES_CHARS = 20
/** 48 bits for each assumption. Each rule of the role repeats all of them. */
const ASSUMPTION_CHARS = 12
/** The assumption about signers begins with this. Another one that does so only loses `carryOver`. */
const SIGNERS_MARK = 'fff5'

/** What the hash of an image webhook's list covers besides its own policies. */
export interface Neighbours {
  /** The policies that have left the webhook. A new block list must end its entries too. */
  parted?: readonly CompiledPolicy[]
  /** The signers' policies that count for its default-deny policies, beside those of their scope. */
  signers?: readonly { policy: CompiledPolicy; of: CompiledPolicy }[]
}

/**
 * Returns the hash of the policies without their exceptions, followed by a hash for each
 * assumption. An assumption is something that is copied into the match condition and makes it skip
 * more requests, such as one image pattern of an exception. All signers together are one more.
 */
export async function hashList(
  policies: readonly CompiledPolicy[],
  settings: string,
  assumptions: readonly string[],
  { parted = [], signers = [] }: Neighbours = {},
): Promise<string> {
  const apart = parted.map((policy) => `apart ${getDescription(policy)}`)
  const members = [...policies.map(getDescription), ...apart].sort()
  const own = await hashText(JSON.stringify([members, settings]), POLICIES_CHARS)
  const others = new Set(await Promise.all(assumptions.map(hashAssumption)))
  if (signers.length > 0) {
    const all = signers.map(({ policy, of }) => `${of.name} ${getDescription(policy)}`).sort()
    const chars = ASSUMPTION_CHARS - SIGNERS_MARK.length
    others.add(SIGNERS_MARK + (await hashText(JSON.stringify(all), chars)))
  }
  return own + [...others].sort().join('')
}

/** Returns what `hashList` gives for the policies and assumptions of `hash`, under other settings. */
export async function rehashList(
  hash: string,
  policies: readonly CompiledPolicy[],
  settings: string,
  parted: readonly CompiledPolicy[] = [],
): Promise<string> {
  return (await hashList(policies, settings, [], { parted })) + hash.slice(POLICIES_CHARS)
}

export function hashAssumption(assumption: string): Promise<string> {
  return hashText(assumption, ASSUMPTION_CHARS)
}

export function haveSamePolicies(one: string, other: string): boolean {
  return one.slice(0, POLICIES_CHARS) === other.slice(0, POLICIES_CHARS)
}

/** The hashes of the assumptions in a list's hash. */
export function listAssumptions(hash: string): string[] {
  return hash.slice(POLICIES_CHARS).match(new RegExp(`.{1,${ASSUMPTION_CHARS}}`, 'g')) ?? []
}

/** True if the entries of `other` may rest on every signer on which those of `hash` do. */
export function hasSignersOf(other: string, hash: string): boolean {
  const granted = listAssumptions(other)
  return listAssumptions(hash).every((a) => !a.startsWith(SIGNERS_MARK) || granted.includes(a))
}

/** True if a webhook with the hash `stored` skips no request that one with `current` would not. */
export function isWithin(stored: string, current: string): boolean {
  const granted = new Set(listAssumptions(current))
  return haveSamePolicies(stored, current) && listAssumptions(stored).every((a) => granted.has(a))
}

/** Each cluster hashes the same descriptions with its own settings. */
const descriptions = new WeakMap<CompiledPolicy, string>()

function getDescription(policy: CompiledPolicy): string {
  const description =
    descriptions.get(policy) ?? canonicalJson(JSON.parse(JSON.stringify(toHashedPolicy(policy))))
  descriptions.set(policy, description)
  return description
}

async function hashText(text: string, chars: number): Promise<string> {
  return toHex(await sha256(utf8(text))).slice(0, chars)
}
