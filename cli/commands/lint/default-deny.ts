import { loadRegex } from '#shared/cel/regex/load.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { listNeeds } from '#shared/policy/analysis/list-needs.ts'
import { mayTakeEvidence } from '#shared/policy/analysis/own-evidence.ts'
import { namesSigner } from '#shared/policy/analysis/signers.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { selectorKey } from '#shared/policy/selector.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { distinct } from '#shared/tools/grouped.ts'
import { webhookEnvironment } from '#shared/tools/webhook/conditions.ts'
import { listSharing } from '#shared/tools/webhook/default-deny.ts'
import {
  type Entry,
  groupIntoEntries,
  isExact,
  type Prepared,
} from '#shared/tools/webhook/entries.ts'
import { prepareAsDenying } from '#shared/tools/webhook/prepare.ts'
import { mergeSelectors, selectsNothing } from '#shared/tools/webhook/selectors.ts'
import { groupPolicySources } from '#shared/tools/webhook/sources.ts'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import { seesEveryImage } from '#shared/tools/webhook/verified-list/filter/plan.ts'
import { getScopeKey } from '#shared/tools/webhook/verified-list/signers.ts'
import { listWebhookSetups, type Subject, TARGET, type WebhookSetup } from './setups.ts'

/** Policies without a config are taken to be for a new project. */
const NEW_PROJECT: WebhookOptions = { target: TARGET, sharedWebhooks: true, trialUntilDeny: true }

/** The policy and field to change, what is wrong, and what to do. */
interface Cause {
  policy: CompiledPolicy
  field: string
  why: string
  fix: string
}

/** Warns of each signer's policy whose verifications a default-deny policy cannot count, or will not once it denies. */
export async function warnAboutDefaultDeny(subject: Subject): Promise<Diagnostic[]> {
  const setups = listWebhookSetups(subject, NEW_PROJECT)
  return distinct((await Promise.all(setups.map(warnInSetup))).flat())
}

async function warnInSetup({ policies, options }: WebhookSetup) {
  const { sources } = groupPolicySources(policies)
  const environment = webhookEnvironment(options.minor, await loadRegex())
  const prepared = await prepareAsDenying(sources, environment, options)
  const entries = await groupIntoEntries(prepared)
  const deniesNow = ({ source: { key } }: Prepared) =>
    sources.some((each) => each.route === 'ivpol' && each.key === key && denies(each.base))
  return prepared
    .filter(({ source }) => isDefaultDeny(source.base))
    .flatMap((own) =>
      prepared
        .filter((each) => isSignerFor(own, each))
        .flatMap((signer): Diagnostic[] => {
          const { name } = own.source.base
          const start = `policy ${name} ${deniesNow(own) ? 'denies' : 'would deny'} the images of policy ${signer.source.key}, even signed ones`
          if (!listSharing(own.source, entries).includes(signer.source)) {
            const cause = explainSplit(own, signer, entries, options)
            return [toWarning(`${start}: the two cannot share a webhook, because`, cause)]
          }
          if (deniesNow(own) && !deniesNow(signer))
            return [toWarning(`${start}, because`, explainTrial(own, signer))]
          return warnOfRules(own.source.base, signer.source.base)
        }),
    )
}

/** True for a signer's policy that may get an image of the default-deny policy, in the same request. */
function isSignerFor(own: Prepared, { source: { base }, selectors }: Prepared): boolean {
  const both = {
    namespaceSelector: mergeSelectors(own.selectors.namespaceSelector, selectors.namespaceSelector),
    objectSelector: mergeSelectors(own.selectors.objectSelector, selectors.objectSelector),
  }
  return namesSigner(base) && mayTakeEvidence(own.source.base, base) && !selectsNothing(both)
}

function toWarning(start: string, { policy, field, why, fix }: Cause): Diagnostic {
  return { path: `${policy.source}:1`, field, message: `${start} ${why}: ${fix}` }
}

function explainTrial({ source: own }: Prepared, { source: signer }: Prepared): Cause {
  return {
    policy: signer.base,
    field: 'spec.validationActions',
    why: 'only the verifications of a policy that denies count',
    fix: `add Deny to the validationActions of ${signer.key}, or take it out of those of ${own.key}`,
  }
}

/** Finds the first thing that keeps the two policies in different webhooks. */
function explainSplit(
  own: Prepared,
  signer: Prepared,
  entries: readonly Entry[],
  options: WebhookOptions,
): Cause {
  const pair = [signer.source.base, own.source.base]
  const policy = signer.source.base
  const timed = pair.find(({ timeoutSeconds }) => timeoutSeconds !== undefined)
  if (timed) {
    const fix = 'remove it, and set clusters[].timeouts in the config instead'
    const field = 'spec.webhookConfiguration.timeoutSeconds'
    return { policy: timed, field, why: `${timed.name} has a timeout of its own`, fix }
  }
  const exact = pair.find(isExact)
  if (exact) {
    const field = 'spec.matchConstraints.matchPolicy'
    return { policy: exact, field, why: `${exact.name} has matchPolicy: Exact`, fix: 'remove it' }
  }
  if (!options.sharedWebhooks && (own.isFineGrained || signer.isFineGrained)) {
    return {
      policy: own.source.base,
      field: 'spec.matchConditions',
      why: "the config's defaults give each policy with match conditions a webhook of its own",
      fix: 'set defaults: "0.7" in the config (docs/guides/upgrading.md)',
    }
  }
  const differs = (getPart: (each: Prepared) => unknown) =>
    JSON.stringify(getPart(own)) !== JSON.stringify(getPart(signer))
  const fix = 'give both policies the same'
  if (differs(({ conditions, isFineGrained }) => [conditions, isFineGrained])) {
    const why = 'their match conditions differ'
    return {
      policy,
      field: 'spec.matchConditions',
      why,
      fix: `${fix} conditions, under the same names`,
    }
  }
  if (
    differs(({ hash, source }) => [
      hash,
      selectorKey(source.base.matchConstraints.namespaceSelector),
    ])
  ) {
    const why = 'their selectors differ'
    return {
      policy,
      field: 'spec.matchConstraints',
      why,
      fix: `${fix} namespaceSelector and objectSelector`,
    }
  }
  if (differs(({ failure }) => failure))
    return {
      policy,
      field: 'spec.failurePolicy',
      why: 'their failure policies differ',
      fix: `${fix} failurePolicy`,
    }
  if (entries.some((each) => each.isApartForEvidence && each.sources.includes(signer.source))) {
    return {
      policy,
      field: 'spec.validations',
      why: `another policy's signer could then satisfy the required of ${policy.name}`,
      fix: 'let it verify every list of images, as the policy of countersign init does',
    }
  }
  const sharing = listSharing(own.source, entries).map(({ base }) => base)
  return explainOutageSplit(
    policy,
    sharing.filter((each) => namesSigner(each)),
    options,
  )
}

/** With the verified list, policies that would take it away from the others have a webhook of their own. */
function explainOutageSplit(
  signer: CompiledPolicy,
  joined: readonly CompiledPolicy[],
  { replacements }: WebhookOptions,
): Cause {
  const all = replacements ? [signer, ...joined] : []
  const isAlike = (has: (policy: CompiledPolicy) => boolean) => all.every(has) || !all.some(has)
  const readsMore = (policy: CompiledPolicy) =>
    listNeeds(policy).length > 0 || seesEveryImage(policy)
  const reading = all.find((each) => listNeeds(each).length > 0) ?? all.find(readsMore)
  if (reading && !(isAlike((each) => listNeeds(each).length > 0) && isAlike(seesEveryImage))) {
    return {
      policy: reading,
      field: 'spec.validations',
      why: `${reading.name} reads more than its own images, and would take the verified list away from the other signers`,
      fix: 'let it match images by glob and read only the variable images, and move its other checks to a policy with required: false',
    }
  }
  const bare = all.find(({ verifyDigest }) => !verifyDigest)
  if (bare && replacements?.hasDigestMap && !isAlike(({ verifyDigest }) => verifyDigest)) {
    return {
      policy: bare,
      field: 'spec.validationConfigurations.verifyDigest',
      why: `${bare.name} admits tags without a digest, and would take the digest map away from the other signers`,
      fix: 'remove verifyDigest: false',
    }
  }
  return {
    policy: signer,
    field: 'spec.matchConstraints',
    why: 'their rules or match conditions differ',
    fix: 'give both policies the same matchConstraints and matchConditions',
  }
}

/** A refresh counts a verification only between policies that match the same requests. */
function warnOfRules(own: CompiledPolicy, signer: CompiledPolicy): Diagnostic[] {
  if (getScopeKey(own) === getScopeKey(signer)) return []
  const start = `workloads with the images of policy ${signer.name} would not come back in an outage, and policy ${own.name} denies those images in each request that only it matches, because`
  return [
    toWarning(start, {
      policy: signer,
      field: 'spec.matchConstraints',
      why: 'the rules or match conditions of the two differ',
      fix: 'give both policies the same matchConstraints and matchConditions, in the same order',
    }),
  ]
}
