import { isRecord } from '../../json.ts'
import { type CompiledPolicy, compareTexts } from '../../policy/types.ts'
import type { WebhookOptions } from './types.ts'

/**
 * The plans that are kept for one deployment, since a large one takes megabytes. The one unused for
 * longest goes first.
 */
export const MAX_PLANS = 8

type Planner<Plan> = (policies: readonly CompiledPolicy[], options: WebhookOptions) => Promise<Plan>

interface Kept<Plan> {
  policies: readonly CompiledPolicy[]
  key: string
  plan: Promise<Plan>
}

/**
 * Wraps a planner so that it runs once for the same policy objects and equal options. It never sees
 * what is particular to one cluster, and every option that it does see is part of the key. So a new
 * option keeps clusters apart without being named here.
 *
 * Plans are collected together with their policies. The planner must not wait for I/O: on Workers,
 * a later request could then wait for a promise that never settles.
 */
export function sharePlans<Plan>(planner: Planner<Plan>): Planner<Plan> {
  const byFirstPolicy = new WeakMap<CompiledPolicy, Kept<Plan>[]>()
  return (policies, all) => {
    const options = withoutOwnOptions(all)
    const [first] = policies
    if (first === undefined) return planner(policies, options)
    const key = JSON.stringify(options, toKeyPart)
    const kept = byFirstPolicy.get(first) ?? []
    const found = kept.find((each) => each.key === key && areSame(each.policies, policies))
    const used = found ?? { policies: [...policies], key, plan: planner(policies, options) }
    byFirstPolicy.set(first, [used, ...kept.filter((each) => each !== used)].slice(0, MAX_PLANS))
    return used.plan
  }
}

/** Leaves out the address, the metadata, and the hashes of settings, which cover the cluster's name. */
function withoutOwnOptions(options: WebhookOptions): WebhookOptions {
  const { target, caBundle, labels, annotations, replacements, ...rest } = options
  return {
    ...rest,
    target: { kind: 'url', base: '' },
    ...(replacements && { replacements: { ...replacements, settings: '' } }),
  }
}

/** Throws for a value that JSON would lose, because clusters that differ in it would share a plan. */
function toKeyPart(name: string, value: unknown): unknown {
  if (value instanceof Set) return [...value].sort()
  if (typeof value !== 'function' && !isRecord(value)) return value
  if (![Object.prototype, null].includes(Object.getPrototypeOf(value)))
    throw new TypeError(`the webhook option ${name} cannot be compared`)
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => compareTexts(a, b)))
}

function areSame(one: readonly CompiledPolicy[], other: readonly CompiledPolicy[]): boolean {
  return one.length === other.length && one.every((policy, at) => policy === other[at])
}
