import { mayShareImages } from '../../policy/analysis/own-evidence.ts'
import { countsAsSigner, namesSigner, verifiesAnything } from '../../policy/analysis/signers.ts'
import { denies } from '../../policy/decide.ts'
import { countsFor, isDefaultDeny } from '../../policy/default-deny.ts'
import { selectorKey } from '../../policy/selector.ts'
import { isOnTrial } from '../../policy/trial.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { groupsOf } from '../grouped.ts'
import { type Entry, groupIntoEntries, type Prepared } from './entries.ts'
import { maySelectBoth, resolveSelectors } from './selectors.ts'
import { listNeedingOwnWebhook, listSharingEvidence } from './sharing.ts'
import type { PolicySource } from './sources.ts'
import type { WebhookOptions } from './types.ts'

/**
 * Gives each default-deny policy with match conditions the traits of the signers' policies, so that
 * it joins their webhook and saves a call. If those are in several webhooks, it joins the one with the most. A policy
 * without match conditions shares a webhook whatever its traits are.
 */
export function joinSigners(policies: readonly Prepared[]): Prepared[] {
  return policies.map((own) => {
    if (own.traits === undefined || !isDefaultDeny(own.source.base)) return own
    const key = getKey(own)
    const peers = policies.filter(
      (each) => each.traits && each.source.route === 'ivpol' && getKey(each) === key,
    )
    // The policy's own traits come first, so that they win a tie.
    const [best] = groupsOf([own, ...peers], ({ traits }) => JSON.stringify(traits))
      .map((group) => ({ traits: group[0].traits, signers: countSigners(group) }))
      .sort((a, b) => b.signers - a.signers)
    return { ...own, traits: best?.traits }
  })
}

/** What a default-deny policy must have in common with a webhook, or it would change that webhook. */
function getKey({ source: { base }, hash, conditions, failure }: Prepared) {
  return JSON.stringify([
    hash,
    conditions,
    failure,
    isOnTrial(base),
    selectorKey(base.matchConstraints.namespaceSelector),
  ])
}

function countSigners(group: readonly Prepared[]): number {
  const sources = group.map(({ source }) => source)
  const apart = listNeedingOwnWebhook(sources)
  return sources.filter((each) => namesSigner(each.base) && !apart.has(each)).length
}

/** The policies in the webhook of a cluster-wide image policy, which is among them. */
export function listSharing({ key }: PolicySource, entries: readonly Entry[]): PolicySource[] {
  const isOwn = (each: PolicySource) => each.route === 'ivpol' && each.key === key
  return entries.find(({ sources }) => sources.some(isOwn))?.sources ?? []
}

/** False only if no image of any request can get to both policies. */
export function mayOverlap(one: CompiledPolicy, other: CompiledPolicy): boolean {
  return (
    mayShareImages(one, other) &&
    maySelectBoth(resolveSelectors(one, {}), resolveSelectors(other, {}))
  )
}

/** True if a request may need the verifications of `signer` for this default-deny policy. */
export function mayVouchFor(signer: Prepared, { source: { base }, selectors }: Prepared): boolean {
  const policy = signer.source.base
  return (
    countsFor(base, policy) &&
    mayShareImages(base, policy) &&
    maySelectBoth(selectors, signer.selectors)
  )
}

/**
 * Tells each default-deny policy the timeouts of the signers' policies that its call may evaluate. A
 * signer that counts only in a shared webhook has no timeout of its own.
 */
export function addSignerTimeouts(
  policies: readonly Prepared[],
  options: WebhookOptions,
): Prepared[] {
  return policies.map((own) => {
    if (!isDefaultDeny(own.source.base)) return own
    const timeouts = policies
      .filter((each) =>
        countsAsSigner(
          each.source.base,
          { sharesWebhook: false, defaultDeny: [own.source.base] },
          options,
        ),
      )
      .filter((each) => mayVouchFor(each, own))
      .map(({ source }) => source.base.timeoutSeconds)
    return { ...own, signerTimeouts: [...new Set(timeouts)] }
  })
}

/**
 * Names the signers for each default-deny policy that does not deny, so that it warns of exactly what
 * it will deny later.
 *
 * @param denying the webhooks once all policies deny
 */
export async function addTrialSigners(
  policies: readonly Prepared[],
  denying: readonly Entry[],
  options: WebhookOptions,
): Promise<Prepared[]> {
  const entries = await groupIntoEntries(policies)
  const isNamed = ({ base }: PolicySource) =>
    namesSigner(base) && !countsAsSigner(base, { sharesWebhook: false, defaultDeny: [] }, options)
  return policies.map((own) => {
    if (!isTrialOfDefaultDeny(own.source)) return own
    const keys = new Set(listSharing(own.source, denying).map(({ key }) => key))
    const later = policies
      .map(({ source }) => source)
      .filter((each) => isNamed(each) && keys.has(each.key))
    const now = new Set(listSharing(own.source, entries).filter(isNamed))
    const isSame = now.size === later.length && later.every((each) => now.has(each))
    return isSame || later.length === 0 ? own : { ...own, signers: later }
  })
}

export function isTrialOfDefaultDeny({ base }: PolicySource): boolean {
  return isDefaultDeny(base) && !denies(base)
}

/**
 * With the verified list, takes the policies that are no signer's out of the webhook of a default-deny
 * policy. An image that one of them covers is part of the entry, which has to pass every policy of
 * the webhook without exceptions. So no image that default deny exempts could be listed.
 *
 * A policy that wants an attestation needs exceptions of its own, so it is parted from block lists
 * too. Webhooks that fail open stay together, because a Pod waits for each of them in an outage.
 */
export async function partFromDefaultDeny(
  policies: readonly Prepared[],
  options: WebhookOptions,
): Promise<readonly Prepared[]> {
  const isEnforced = ({ base }: PolicySource) => isDefaultDeny(base) && denies(base)
  if (!options.replacements || !policies.some(({ source }) => isEnforced(source))) return policies
  const parted = new Map<PolicySource, Prepared['apart']>()
  for (const { sources, identity } of await groupIntoEntries(policies)) {
    const from = sources.find(isEnforced)
    if (from === undefined || identity.failure === 'ignore') continue
    const others = sources.filter(({ base }) => !isDefaultDeny(base))
    const sharing = listSharingEvidence(others)
    for (const source of others) {
      if (namesSigner(source.base) || sharing.has(source)) continue
      const wantsAttestation = verifiesAnything(source.base)
      parted.set(source, { from, kind: wantsAttestation ? 'attestations' : 'blocks' })
    }
  }
  return policies.map((each) => ({ ...each, apart: parted.get(each.source) }))
}
