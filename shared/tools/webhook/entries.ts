import { hashJson } from '../../bytes.ts'
import { isShadowed, mayConvert } from '../../policy/compile/versions.ts'
import { type CompiledPolicy, compareTexts } from '../../policy/types.ts'
import { grouped, groupsOf } from '../grouped.ts'
import type { EntryIdentity } from './names.ts'
import { toWebhookRules } from './rules.ts'
import type { Selectors } from './selectors.ts'
import { listNeedingOwnWebhook, type Traits } from './sharing.ts'
import { getForms, type PolicySource } from './sources.ts'
import type { WebhookCondition, WebhookRule } from './types.ts'

/** A webhook of either phase, before it has a name and an address. */
export interface Entry {
  identity: EntryIdentity
  /** The policy names that go into its path. */
  policies: string[]
  sources: PolicySource[]
  /** The signers' policies that its URL names for a default-deny policy on trial. */
  signers?: readonly PolicySource[]
  /** The timeouts of the signers' policies that its default-deny policy may evaluate. */
  signerTimeouts?: Prepared['signerTimeouts']
  rules: WebhookRule[]
  selectors: Selectors
  matchPolicy: 'Exact' | 'Equivalent'
  conditions: WebhookCondition[]
  /** The policy's own timeout, if it sets one. */
  timeoutSeconds?: number
  /** Its policy would share a webhook if no other signer could then satisfy its `required`. */
  isApartForEvidence?: boolean
  /** Its policies have left the webhook of a denying policy, so that more of that policy's Pods come back. */
  isApartForList?: true
}

/** A policy and what its webhook needs to know. */
export interface Prepared {
  source: PolicySource
  failure: 'fail' | 'ignore'
  isFineGrained: boolean
  /**
   * If present, it shares its webhook with the policies that have the same match conditions,
   * selectors and traits.
   */
  traits: Traits | undefined
  conditions: WebhookCondition[]
  selectors: Selectors
  /** SHA-256 hex of the selectors. */
  hash: string
  /** It admits bare tags, and would cost the policies that it shared a webhook with their twin. */
  costsTwin?: true
  /**
   * For a default-deny policy that does not deny: the signers' policies that will count by sharing its
   * webhook once all deny. Absent if its own webhook has exactly those.
   */
  signers?: readonly PolicySource[]
  /** For a default-deny policy: the timeouts of its signers. Undefined stands for the cluster's. */
  signerTimeouts?: readonly (number | undefined)[]
  /** It leaves the webhook of this denying policy, together with the policies of its kind. */
  apart?: { from: PolicySource; kind: 'attestations' | 'blocks' | 'trials' } | undefined
}

export function isExact({ matchConstraints }: CompiledPolicy): boolean {
  return matchConstraints.matchPolicy === 'Exact'
}

/**
 * Groups policies into webhooks: one per fine-grained policy, or per group of those with the same
 * match conditions, and one for all others with the same kind, selectors and failure policy. A path
 * names only its own entry's policies, whereas Kyverno lists those of both failure policies in both
 * paths and evaluates them twice. A shadowed policy (see `isShadowed`), or one with `costsTwin`,
 * shares an entry only with such policies that have the same rules.
 */
export async function groupIntoEntries(policies: readonly Prepared[]): Promise<Entry[]> {
  const entries = [...new Set(policies.map(({ source }) => source.route))]
    .sort()
    .map(async (route) => {
      const ofRoute = policies.filter(({ source }) => source.route === route)
      const fine = ofRoute.filter(({ isFineGrained }) => isFineGrained)
      const basic = ofRoute.filter(({ isFineGrained }) => !isFineGrained)
      const shadowed = listShadowed(basic)
      const isApart = (policy: Prepared) => policy.costsTwin || shadowed.has(policy)
      return [
        ...fine.filter(({ traits }) => traits === undefined).map(fineEntry),
        ...(await groupByConditions(fine.filter(({ traits }) => traits !== undefined))),
        ...basicEntries(basic.filter((policy) => !isApart(policy))),
        ...(await groupByRules(basic.filter(isApart))),
      ]
    })
  const bySource = new Map(policies.map((each) => [each.source, each]))
  const listOwn = ({ sources }: Entry) => sources.flatMap((source) => bySource.get(source) ?? [])
  const parts = (await Promise.all(entries))
    .flat()
    .map((each) => splitOffApart(each, listOwn(each)))
  return (await Promise.all(parts)).flat().map((each) => withSigners(each, listOwn(each)))
}

/** Gives the policies with `apart` their own webhooks. The others keep the name of the shared one. */
async function splitOffApart(entry: Entry, own: readonly Prepared[]): Promise<Entry[]> {
  const { identity, conditions } = entry
  if (!own.some(({ apart }) => apart)) return [entry]
  if ('policy' in identity.of) return [{ ...entry, isApartForList: true }]
  const shared = identity.of
  const parts = groupsOf(own, ({ apart }) => apart?.kind).map(async (group) => {
    const [{ apart }] = group
    const of = apart
      ? { selectors: await hashJson([shared.selectors, apart.kind]), isOnly: false }
      : shared
    const mark = apart && ({ isApartForList: true } as const)
    return sharedEntries(group, of).map((each) => ({ ...each, conditions, ...mark }))
  })
  return (await Promise.all(parts)).flat()
}

function withSigners(entry: Entry, policies: readonly Prepared[]): Entry {
  const own = policies.filter(({ signers, signerTimeouts }) => signers ?? signerTimeouts)
  if (own.length === 0) return entry
  const named = [...new Set(own.flatMap(({ signers = [] }) => signers))]
  return {
    ...entry,
    ...(own.some(({ signers }) => signers) && { signers: named }),
    signerTimeouts: own.flatMap(({ signerTimeouts = [] }) => signerTimeouts),
  }
}

/** The policies that are shadowed by another that would share their webhook. */
export function listShadowed(policies: readonly Prepared[]): Set<Prepared> {
  const shadowed = groupsOf(policies, ({ hash, failure }) => `${hash} ${failure}`).flatMap(
    (sharing) => {
      if (!sharing.some(({ source }) => mayConvert(getForms(source)))) return []
      // Policies with the same constraints do not shadow each other, and are shadowed by the same.
      const alike = groupsOf(sharing, ({ source }) =>
        JSON.stringify(getForms(source).map(({ matchConstraints }) => matchConstraints)),
      ).map((members) => ({ members, forms: getForms(members[0].source) }))
      return alike
        .filter(({ forms }) => mayConvert(forms))
        .filter((own) => alike.some((other) => other !== own && isShadowed(own.forms, other.forms)))
        .flatMap(({ members }) => members)
    },
  )
  return new Set(shadowed)
}

export function fineEntry({ source, failure, conditions, selectors }: Prepared): Entry {
  const { base, route } = source
  return {
    identity: { route, failure, of: { policy: source } },
    policies: [base.name],
    sources: [source],
    rules: toWebhookRules(getForms(source)),
    selectors,
    matchPolicy: isExact(base) ? 'Exact' : 'Equivalent',
    conditions,
    ...(base.timeoutSeconds === undefined ? {} : { timeoutSeconds: base.timeoutSeconds }),
  }
}

function basicEntries(policies: readonly Prepared[]): Entry[] {
  const groups = [...grouped(policies, ({ hash }) => hash)].sort(([a], [b]) => compareTexts(a, b))
  return groups.flatMap(([hash, group]) =>
    sharedEntries(group, { selectors: hash, isOnly: groups.length === 1 }),
  )
}

/** Groups policies by selectors and rules. */
async function groupByRules(policies: readonly Prepared[]): Promise<Entry[]> {
  const groups = await groupByHash(policies, ({ hash, source }) => [
    hash,
    toWebhookRules(getForms(source)),
  ])
  return [...groups].flatMap(([hash, group]) =>
    sharedEntries(group, { selectors: hash, isOnly: false }),
  )
}

/**
 * Gives one webhook to the policies that have the same selectors and match conditions, as one
 * team's policies often do. The shared webhook gets the same requests as separate ones would. A
 * policy that shares with no other keeps a webhook under its own name.
 */
async function groupByConditions(policies: readonly Prepared[]): Promise<Entry[]> {
  const groups = await groupByHash(policies, ({ hash, conditions, source, traits = {} }) => {
    const forms = getForms(source)
    const rules = mayConvert(forms) ? toWebhookRules(forms) : []
    return [hash, conditions, rules, ...Object.values(traits)]
  })
  return [...groups].flatMap(([hash, group]): Entry[] => {
    const leaving = listNeedingOwnWebhook(group.map(({ source }) => source))
    const apart = group.filter(({ source }) => leaving.has(source))
    const sharing = group.filter(({ source }) => !leaving.has(source))
    const conditions = group[0]?.conditions ?? []
    const entries =
      sharing.length === 1
        ? sharing.map(fineEntry)
        : sharedEntries(sharing, { selectors: hash, isOnly: false })
    return [
      ...apart.map((each) => ({ ...fineEntry(each), isApartForEvidence: true })),
      ...entries.map((entry) => ({ ...entry, conditions })),
    ]
  })
}

async function groupByHash(
  policies: readonly Prepared[],
  getKey: (policy: Prepared) => unknown,
): Promise<Map<string, Prepared[]>> {
  const byHash = new Map<string, Prepared[]>()
  for (const group of groupsOf(policies, (each) => JSON.stringify(getKey(each))))
    byHash.set(await hashJson(getKey(group[0])), group)
  return byHash
}

/** One entry per failure policy in use. */
export function sharedEntries(
  policies: readonly Prepared[],
  of: { selectors: string; isOnly: boolean },
): Entry[] {
  return (['fail', 'ignore'] as const).flatMap((failure): Entry[] => {
    const group = policies.filter((each) => each.failure === failure)
    const [first] = group
    if (first === undefined) return []
    return [
      {
        identity: { route: first.source.route, failure, of },
        policies: group.map(({ source }) => source.base.name).sort(compareTexts),
        sources: group.map(({ source }) => source),
        rules: toWebhookRules(group.flatMap(({ source }) => getForms(source))),
        selectors: first.selectors,
        matchPolicy: 'Equivalent',
        conditions: [],
      },
    ]
  })
}
