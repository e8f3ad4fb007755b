import { namesSigner } from '../../policy/analysis/signers.ts'
import { denies } from '../../policy/decide.ts'
import { isDefaultDeny } from '../../policy/default-deny.ts'
import { selectorKey } from '../../policy/selector.ts'
import { isOnTrial } from '../../policy/trial.ts'
import { groupsOf } from '../grouped.ts'
import type { Entry, Prepared } from './entries.ts'
import { needsOwnWebhook } from './sharing.ts'
import type { PolicySource } from './sources.ts'
import type { WebhookOptions } from './types.ts'

/**
 * Gives each default-deny policy with match conditions the traits of the signers' policies, so that
 * it joins their webhook. If those are in several webhooks, it joins the one with the most. A policy
 * without match conditions shares a webhook whatever its traits are.
 */
export function joinSigners(policies: readonly Prepared[], options: WebhookOptions): Prepared[] {
  return policies.map((own) => {
    if (own.traits === undefined || !isDefaultDeny(own.source.base)) return own
    const key = getKey(own, options)
    const peers = policies.filter(
      (each) => each.traits && each.source.route === 'ivpol' && getKey(each, options) === key,
    )
    // Its own traits come first, so that they win a tie.
    const [best] = groupsOf([own, ...peers], ({ traits }) => JSON.stringify(traits))
      .map((group) => ({ traits: group[0].traits, signers: countSigners(group) }))
      .sort((a, b) => b.signers - a.signers)
    return { ...own, traits: best?.traits }
  })
}

/** What a default-deny policy must have in common with a webhook, or it would change that webhook. */
function getKey(
  { source: { base }, hash, conditions, failure }: Prepared,
  options: WebhookOptions,
) {
  return JSON.stringify([
    hash,
    conditions,
    failure,
    isOnTrial(base, options),
    selectorKey(base.matchConstraints.namespaceSelector),
    // An entry of the verified list has to pass every policy of its webhook, also one that only audits.
    options.replacements && denies(base),
  ])
}

function countSigners(group: readonly Prepared[]): number {
  const sources = group.map(({ source }) => source)
  return sources.filter((each) => namesSigner(each.base) && !needsOwnWebhook(each, sources)).length
}

/** The policies in the webhook of a cluster-wide image policy, which is among them. */
export function listSharing({ key }: PolicySource, entries: readonly Entry[]): PolicySource[] {
  const isOwn = (each: PolicySource) => each.route === 'ivpol' && each.key === key
  return entries.find(({ sources }) => sources.some(isOwn))?.sources ?? []
}
