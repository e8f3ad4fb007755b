import { sha256, toHex, utf8 } from '../../bytes.ts'
import type { Environment } from '../../cel/compile/environment.ts'
import { isOnTrial } from '../../policy/trial.ts'
import { type CompiledPolicy, compareTexts, isValidatingKind } from '../../policy/types.ts'
import { NOT_MARKED, NOT_PASSING } from '../apiserver/verified-list.ts'
import { bootstrapCondition } from './bootstrap.ts'
import { selectConditions } from './conditions.ts'
import type { EntryIdentity } from './names.ts'
import { describeOwnRequests, namesIpAddresses, ownRequestsCondition } from './own-requests.ts'
import { ownedCondition } from './owned.ts'
import { mutatingRules, toWebhookRules } from './rules.ts'
import { resolveSelectors, type Selectors, selectorHash, selectsNothing } from './selectors.ts'
import { costsTwin, listTraits, mayTrustOthers } from './sharing.ts'
import { checksImages, describePolicy, getForms, mutates, type PolicySource } from './sources.ts'
import type { WebhookCondition, WebhookNote, WebhookOptions, WebhookRule } from './types.ts'
import { NOT_LISTED, notTheListCondition } from './verified-list/conditions.ts'
import { matchesOwnedWorkloads } from './verified-list/passing/requests.ts'
import { isShadowed, mayConvert } from './versions.ts'

/** A webhook of either phase, before it has a name and an address. */
export interface Entry {
  identity: EntryIdentity
  /** The policy names that go into its path. */
  policies: string[]
  sources: PolicySource[]
  rules: WebhookRule[]
  selectors: Selectors
  matchPolicy: 'Exact' | 'Equivalent'
  conditions: WebhookCondition[]
  /** The policy's own timeout, if it sets one. */
  timeoutSeconds?: number
  /** Its policy would share a webhook if no other signer could then satisfy its `required`. */
  isApartForEvidence?: boolean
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
  traits: readonly unknown[] | undefined
  conditions: WebhookCondition[]
  selectors: Selectors
  /** SHA-256 hex of the selectors. */
  hash: string
  /** It admits bare tags, and would cost the policies that it shared a webhook with their twin. */
  costsTwin?: true
}

/** Resolves each policy's selectors and match conditions, appending to `notes` and `errors`. */
export async function preparePolicies(
  sources: readonly PolicySource[],
  environment: Environment,
  options: WebhookOptions,
  { notes, errors }: { notes: WebhookNote[]; errors: WebhookNote[] },
): Promise<Prepared[]> {
  const prepared = await Promise.all(
    sources.map(async (source): Promise<Prepared> => {
      const { base } = source
      const path = describePolicy(source)
      const selectors = resolveSelectors(base, options)
      const nothing = selectsNothing(selectors)
      if (nothing !== undefined) {
        const message = `${nothing}, so the policy would never be enforced in this cluster: change the selectors of the policy or of the cluster, or remove the policy from the cluster`
        errors.push({ path, message })
      }
      const rules = toWebhookRules(getForms(source))
      if (rules.length === 0) {
        const kind = checksImages(source)
          ? 'an ImageValidatingPolicy'
          : `a ${base.kind.replace('Namespaced', '')}`
        const message = `its rules match no namespaced resources, so the policy would never be enforced: write it as ${kind}`
        errors.push({ path, message })
      } else if (mutates(source) && mutatingRules(rules).length === 0) {
        errors.push({
          path,
          message:
            'its rules match neither CREATE nor UPDATE, so it would change nothing: add one of them to operations',
        })
      }
      const reserved = [
        bootstrapCondition(options),
        ownRequestsCondition(rules, selectors.namespaceSelector),
        ownedCondition([source], 'mutate'),
        notTheListCondition(rules, options),
      ].flatMap((each) => each?.name ?? [])
      if (options.replacements && !mutates(source))
        reserved.push(checksImages(source) ? NOT_LISTED : NOT_PASSING)
      if (options.replacements?.hasDigestMap && checksImages(source)) reserved.push(NOT_MARKED)
      const offloaded = selectConditions(source, environment, reserved)
      const skipped = describeOwnRequests(rules, selectors.namespaceSelector)
      for (const message of [...offloaded.notes, ...skipped]) notes.push({ path, message })
      const isOpen =
        options.forceIgnore || base.failurePolicy === 'Ignore' || isOnTrial(base, options)
      const isAlone =
        isExact(base) ||
        base.isReinvoked === true ||
        base.timeoutSeconds !== undefined ||
        // In a shared webhook, the wildcards of other policies would get IPAddresses too.
        namesIpAddresses(rules)
      // Each webhook that uses the verified list makes its own authorizer check for every request,
      // so such policies share a webhook even without `sharedWebhooks`.
      const maySkip = options.replacements !== undefined && !isOpen && isValidatingKind(base.kind)
      // The API server fills in defaults between two webhooks, and a MutatingPolicy may rely on that.
      const mayShare =
        offloaded.isFineGrained &&
        !isAlone &&
        (options.sharedWebhooks ? !mutates(source) : maySkip && matchesOwnedWorkloads(rules))
      const getTraits = () => (options.sharedWebhooks ? [isOpen, ...listTraits(base, options)] : [])
      return {
        source,
        failure: isOpen ? 'ignore' : 'fail',
        isFineGrained: offloaded.isFineGrained || isAlone,
        traits: mayShare ? getTraits() : undefined,
        conditions: offloaded.conditions,
        selectors,
        hash: await selectorHash(selectors),
      }
    }),
  )
  if (!options.replacements?.hasDigestMap) return prepared
  const basic = prepared.filter(({ isFineGrained }) => !isFineGrained)
  return prepared.map((each) => {
    const peers = basic.filter((other) => isPeer(each, other)).map(({ source }) => source)
    return basic.includes(each) && costsTwin(each.source, peers, options)
      ? { ...each, costsTwin: true }
      : each
  })
}

/** True if the two policies share a webhook, provided that neither is fine-grained. */
function isPeer(one: Prepared, other: Prepared): boolean {
  return (
    one.source.route === other.source.route &&
    one.hash === other.hash &&
    one.failure === other.failure
  )
}

function isExact({ matchConstraints }: CompiledPolicy): boolean {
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
      const apart = basic.filter((policy) => policy.costsTwin || isShadowedInGroup(policy, basic))
      const shared = basic.filter((policy) => !apart.includes(policy))
      return [
        ...fine.filter(({ traits }) => traits === undefined).map(fineEntry),
        ...(await groupByConditions(fine.filter(({ traits }) => traits !== undefined))),
        ...basicEntries(shared),
        ...(await groupByRules(apart)),
      ]
    })
  return (await Promise.all(entries)).flat()
}

/** True if the policy is shadowed by another that would share its webhook. */
export function isShadowedInGroup(policy: Prepared, all: readonly Prepared[]): boolean {
  const { hash, failure, source } = policy
  const forms = getForms(source)
  if (!mayConvert(forms)) return false
  return all.some(
    (other) =>
      other !== policy &&
      other.hash === hash &&
      other.failure === failure &&
      isShadowed(forms, getForms(other.source)),
  )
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
  const hashes = [...new Set(policies.map(({ hash }) => hash))].sort()
  return hashes.flatMap((hash) => {
    const ofHash = policies.filter((each) => each.hash === hash)
    return sharedEntries(ofHash, { selectors: hash, isOnly: hashes.length === 1 })
  })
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
  const groups = await groupByHash(policies, ({ hash, conditions, source, traits = [] }) => {
    const forms = getForms(source)
    return [hash, conditions, mayConvert(forms) ? toWebhookRules(forms) : [], ...traits]
  })
  return [...groups].flatMap(([hash, group]): Entry[] => {
    const sources = group.map(({ source }) => source)
    const apart = group.filter(({ source }) => mayTrustOthers(source, sources))
    const sharing = group.filter((each) => !apart.includes(each))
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
  for (const policy of policies) {
    const hash = toHex(await sha256(utf8(JSON.stringify(getKey(policy)))))
    byHash.set(hash, [...(byHash.get(hash) ?? []), policy])
  }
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
