import type { Environment } from '../../cel/compile/environment.ts'
import { isOnTrial } from '../../policy/trial.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { NOT_MARKED, NOT_PASSING } from '../apiserver/verified-list.ts'
import { groupsOf } from '../grouped.ts'
import { bootstrapCondition } from './bootstrap.ts'
import { selectConditions } from './conditions.ts'
import {
  addSignerTimeouts,
  addTrialSigners,
  isTrialOfDefaultDeny,
  joinSigners,
  partFromDefaultDeny,
} from './default-deny.ts'
import { groupIntoEntries, isExact, type Prepared } from './entries.ts'
import { HAS_LISTED_NAME, needsNamedWebhook } from './named-rules.ts'
import { describeOwnRequests, namesIpAddresses, ownRequestsCondition } from './own-requests.ts'
import { ownedCondition } from './owned.ts'
import { findAddedDigests } from './pinning-policies.ts'
import { mutatingRules, toWebhookRules } from './rules.ts'
import { resolveSelectors, selectorHash, selectsNothing } from './selectors.ts'
import { getTraits, listCostingTwin } from './sharing.ts'
import { checksImages, describePolicy, getForms, mutates, type PolicySource } from './sources.ts'
import type { WebhookNote, WebhookOptions } from './types.ts'
import { NOT_LISTED, notTheListCondition } from './verified-list/conditions.ts'
import { partTrials } from './verified-list/part-trials.ts'

/** Resolves each policy's selectors and match conditions, appending to `notes` and `errors`. */
export async function preparePolicies(
  sources: readonly PolicySource[],
  environment: Environment,
  options: WebhookOptions,
  diagnostics: { notes: WebhookNote[]; errors: WebhookNote[] },
): Promise<Prepared[]> {
  const joined = joinSigners(await prepareEach(sources, environment, options, diagnostics))
  const parted = await partTrials(await partFromDefaultDeny(joined, options), options)
  const prepared = addSignerTimeouts(parted, options)
  if (!sources.some(isTrialOfDefaultDeny)) return prepared
  const denying = await groupIntoEntries(await prepareAsDenying(sources, environment, options))
  return addTrialSigners(prepared, denying, options)
}

/** Prepares copies of the cluster-wide image policies, as they will be once all of them deny. */
export async function prepareAsDenying(
  sources: readonly PolicySource[],
  environment: Environment,
  options: WebhookOptions,
): Promise<Prepared[]> {
  const deny = (policy: CompiledPolicy): CompiledPolicy => ({
    ...policy,
    validationActions: ['Deny'],
  })
  const denying = sources
    .filter(({ route }) => route === 'ivpol')
    .map((each) => ({ ...each, base: deny(each.base), variants: each.variants.map(deny) }))
  const unread = { notes: [], errors: [] }
  return joinSigners(await prepareEach(denying, environment, options, unread))
}

async function prepareEach(
  sources: readonly PolicySource[],
  environment: Environment,
  options: WebhookOptions,
  { notes, errors }: { notes: WebhookNote[]; errors: WebhookNote[] },
): Promise<Prepared[]> {
  const added = findAddedDigests(sources, options)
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
      const hasNamedWebhook = needsNamedWebhook(source)
      if (hasNamedWebhook) reserved.push(HAS_LISTED_NAME)
      const offloaded = selectConditions(source, environment, reserved, added)
      const skipped = describeOwnRequests(rules, selectors.namespaceSelector)
      for (const message of [...offloaded.notes, ...skipped]) notes.push({ path, message })
      const isOpen = options.forceIgnore || base.failurePolicy === 'Ignore' || isOnTrial(base)
      const isAlone =
        isExact(base) ||
        hasNamedWebhook ||
        base.isReinvoked === true ||
        base.timeoutSeconds !== undefined ||
        // In a shared webhook, the wildcards of other policies would get IPAddresses too.
        namesIpAddresses(rules)
      // The API server fills in defaults between two webhooks, and a MutatingPolicy may rely on that.
      const mayShare = offloaded.isFineGrained && !isAlone && !mutates(source)
      return {
        source,
        failure: isOpen ? 'ignore' : 'fail',
        isFineGrained: offloaded.isFineGrained || isAlone,
        traits: mayShare ? getTraits(base, isOpen, options) : undefined,
        conditions: offloaded.conditions,
        selectors,
        hash: await selectorHash(selectors),
      }
    }),
  )
  if (!options.replacements?.hasDigestMap) return prepared
  const basic = prepared.filter(({ isFineGrained }) => !isFineGrained)
  const webhooks = groupsOf(
    basic,
    ({ source, hash, failure }) => `${source.route} ${hash} ${failure}`,
  )
  const costing = new Set(
    webhooks.flatMap((peers) =>
      listCostingTwin(
        peers.map(({ source }) => source),
        options,
      ),
    ),
  )
  return prepared.map((each) => (costing.has(each.source) ? { ...each, costsTwin: true } : each))
}
