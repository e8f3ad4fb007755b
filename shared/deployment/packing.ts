import { type JsonValue, stringifyJson } from '../json.ts'
import { type CompiledPolicy, policyId } from '../policy/types.ts'
import { type PackedPolicies, type PackedPolicy, withRoots } from './unpacking.ts'

/** Packs policies so that similar ones share members, as the policies of vendors do. */
export function packSimilarPolicies(policies: readonly CompiledPolicy[]): PackedPolicies {
  const roots: string[] = []
  const placeRoot = (root: string) => {
    if (!roots.includes(root)) roots.push(root)
    return String(roots.indexOf(root))
  }
  const firsts = new Map<string, { policy: CompiledPolicy; like: number }>()
  const shorten = (policy: CompiledPolicy, at: number): PackedPolicy => {
    const differences = describeSimilar(policy).flatMap((key) => {
      const first = firsts.get(key)
      if (first === undefined) firsts.set(key, { policy, like: at })
      const difference = first && findDifference(policy, first.policy)
      return difference ? { ...difference, like: first.like } : []
    })
    const [shortest = policy] = differences.sort((a, b) => measure(a) - measure(b))
    return shortest
  }
  return { policies: policies.map((policy) => withRoots(policy, placeRoot)).map(shorten), roots }
}

/** Policies that have one of these texts in common are likely to have large members in common. */
function describeSimilar(policy: CompiledPolicy): string[] {
  const { matchConstraints, matchConditions, images, variables, validations } = policy
  const names = Object.keys(policy).join()
  const scope = [names, matchConstraints, matchConditions, images].map(toJson).join()
  return [policyId(policy), scope, [scope, ...[variables, validations].map(toJson)].join()]
}

function measure(packed: PackedPolicy): number {
  return Object.values(packed).reduce<number>((sum, value) => sum + toJson(value).length, 0)
}

/** Undefined if `other` has a member that the policy lacks. */
function findDifference(policy: CompiledPolicy, other: CompiledPolicy): PackedPolicy | undefined {
  if (!Object.keys(other).every((name) => Object.hasOwn(policy, name))) return undefined
  const shared = new Map(Object.entries(other).map(([name, value]) => [name, toJson(value)]))
  const own = Object.entries(policy).filter(([name, value]) => shared.get(name) !== toJson(value))
  return Object.fromEntries(own)
}

const texts = new WeakMap<object, string>()

function toJson(value: unknown): string {
  // Policies are JSON by construction; interfaces just have no index signature.
  if (typeof value !== 'object' || value === null) return stringifyJson(value as JsonValue)
  const text = texts.get(value) ?? stringifyJson(value as JsonValue)
  texts.set(value, text)
  return text
}
