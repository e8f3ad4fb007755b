import { loadRegex } from '../../cel/regex/load.ts'
import { mayPin } from '../../policy/may-pin.ts'
import { isOnTrial } from '../../policy/trial.ts'
import { type CompiledPolicy, compareTexts } from '../../policy/types.ts'
import { markTrial } from '../../policy/url-hashes.ts'
import { withEscapedDollars } from '../substitution.ts'
import { webhookEnvironment } from './conditions.ts'
import { type Entry, groupIntoEntries, type Prepared } from './entries.ts'
import { keepDigestsWebhooks, keepsDigestsOnly } from './keep-digests.ts'
import { checkClientCount, checkCompileTime, checkSizeForApply, checkUrlLengths } from './limits.ts'
import { findLockoutRisks } from './lockout.ts'
import { addRange, groupInOrder, isReinvoked } from './mutating.ts'
import { splitOffNamed } from './named-rules.ts'
import { configurationName, DEFAULT_BASE_NAME, entryNames, withStaticSuffix } from './names.ts'
import { findUnselected, splitOffUnlabelled } from './object-selector.ts'
import { needsPinningWebhook } from './pinning-policies.ts'
import { preparePolicies } from './prepare.ts'
import { acceptsMutating, findRejected } from './rejected.ts'
import { sharePlans } from './shared-plans.ts'
import { createShortener } from './short-names.ts'
import {
  checksImages,
  getForms,
  groupPolicySources,
  mutates,
  type PolicySource,
} from './sources.ts'
import { noteShortened } from './timeout.ts'
import type {
  GeneratedWebhooks,
  Webhook,
  WebhookConfiguration,
  WebhookNote,
  WebhookOptions,
  WebhookPhase,
} from './types.ts'
import { createUrlSegments } from './url-segment.ts'
import { validateOnce } from './validate.ts'
import { addSettings } from './verified-list/add-settings.ts'
import { planWithinBudget } from './verified-list/budget.ts'
import { findList, type planLists } from './verified-list/lists.ts'
import { isOfBudget, listLosses } from './verified-list/losses.ts'
import { noteAbout, noteObstacle } from './verified-list/obstacles.ts'
import { type PassingList, planPassing, splitByLists } from './verified-list/passing/plan.ts'
import { splitOffPinning } from './verified-list/pinning.ts'
import { planTwins } from './verified-list/plan-twins.ts'
import { buildTwins, isTwin } from './verified-list/twin.ts'
import { buildWebhook, buildWithShortName, type WebhookInputs } from './webhook.ts'

/**
 * Generates a cluster's webhook configurations, following Kyverno's webhook controller. The output
 * is byte-identical for any order of `policies`. `errors` reports duplicate policy names,
 * unsatisfiable selectors, and anything the API server would reject.
 */
export async function generateWebhooks(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<GeneratedWebhooks> {
  const { sources, prepared, plan, notes, errors, compiled } = await prepare(policies, options)
  const hashes = await hashUrls(sources, options)
  const run = { ...plan, options, hashes, shorten: createShortener(policies) }
  const whole = await buildConfiguration('mutate', inMutate(prepared, options), run)
  const { mutating, pinning } = splitOffPinning(whole, options)
  const validating = await buildConfiguration('validate', inValidate(prepared), run)
  // The pinning configuration is applied first. Otherwise no webhook would pin for a moment while
  // the pinning webhooks move into it from the mutating configuration.
  const all = [...(pinning ? [pinning] : []), mutating, validating]
  notes.push(...plan.obstacles.filter((each) => !isOfBudget(each)).map(noteObstacle))
  for (const configuration of all) {
    errors.push(...validateOnce(configuration, options, compiled))
    errors.push(...checkUrlLengths(configuration))
    const slow = checkCompileTime(configuration)
    errors.push(...slow.errors)
    notes.push(
      ...slow.notes,
      ...checkClientCount(configuration),
      ...checkSizeForApply(configuration),
    )
  }
  errors.push(...findRejected(prepared, inMutate(prepared, options), options))
  const others = prepared.filter(({ source }) => !checksImages(source))
  const risks = others.flatMap((policy) => [
    ...findLockoutRisks(policy, options),
    ...(mutates(policy.source) ? [] : findUnselected(policy.source, options)),
  ])
  notes.push(...noteShortened(plan.shortened))
  risks.push(...listLosses(plan).map(noteAbout))
  // An API server reads only the folders that it was started with, so manifests keep both.
  const hasMutating =
    others.length === 0 ||
    others.length < prepared.length ||
    sources.some(mutates) ||
    options.isStatic
  const configurations = hasMutating && acceptsMutating(options) ? all : [validating]
  return { mutating, ...(pinning && { pinning }), validating, configurations, notes, risks, errors }
}

/** All planning belongs here, since equal clusters share the result. Callers must not change it. */
const planShared = sharePlans(async (policies, options) => {
  const { sources, errors } = groupPolicySources(policies)
  const notes: WebhookNote[] = []
  const environment = webhookEnvironment(options.minor, await loadRegex())
  const prepared = await preparePolicies(sources, environment, options, { notes, errors })
  const pinning = inMutate(prepared, options)
  const copied = await planPassing(prepared, options)
  const { passing, ...lists } = await planWithinBudget(prepared, pinning, copied, options)
  const plan = { ...(await planTwins(lists, prepared, pinning, options)), passing }
  return { sources, prepared, plan, notes, errors, compiled: new Set<string>() }
})

async function prepare(policies: readonly CompiledPolicy[], options: WebhookOptions) {
  const { plan, notes, errors, ...shared } = await planShared(policies, options)
  return {
    ...shared,
    plan: await addSettings(plan, options),
    notes: [...notes],
    errors: [...errors],
  }
}

/** What one policy needs an API server to send in one phase. */
export interface NeededWebhook {
  source: PolicySource
  phase: WebhookPhase
  webhook: Webhook
  /** The twin of a webhook that pins, if it has one. */
  twin?: Webhook | undefined
}

/** The webhooks that each policy would get if it shared none with another. */
export async function listNeededWebhooks(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<NeededWebhook[]> {
  const { prepared, plan } = await prepare(policies, options)
  const run = { ...plan, options }
  const needed: NeededWebhook[] = []
  for (const phase of ['validate', 'mutate'] as const) {
    for (const policy of phase === 'mutate' ? inMutate(prepared, options) : inValidate(prepared)) {
      const { webhooks } = await buildConfiguration(phase, [policy], run)
      const twin = webhooks.find(isTwin)
      for (const webhook of webhooks.filter((each) => each !== twin && !keepsDigestsOnly(each)))
        needed.push({ source: policy.source, phase, webhook, twin })
    }
  }
  return needed
}

/** The webhooks of both phases, before they have names and conditions of our own. */
export async function listEntries(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<Entry[]> {
  const { prepared, plan } = await prepare(policies, options)
  return [
    ...groupInOrder(prepared.filter(({ source }) => mutates(source))),
    ...(await groupChecks(inMutate(prepared, options), plan.passing)),
    ...(await groupChecks(prepared, plan.passing)),
  ]
}

/**
 * Returns the verified lists that these policies' webhooks look up, and the policies that would
 * still stop Pods during an outage.
 */
export async function planVerifiedLists(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<Awaited<ReturnType<typeof planLists>> & { passing: PassingList[] }> {
  return (await prepare(policies, options)).plan
}

/** The last segment of the URLs that name each policy. Empty without `policySet`. */
async function hashUrls(
  sources: readonly PolicySource[],
  { policySet }: WebhookOptions,
): Promise<Map<PolicySource, string>> {
  const segments = new Map<PolicySource, string>()
  if (policySet === undefined) return segments
  const forms = sources.flatMap(getForms)
  const getSegment = await createUrlSegments(policySet, forms)
  for (const source of sources) segments.set(source, await getSegment(source.base))
  return segments
}

function inMutate(policies: readonly Prepared[], options: WebhookOptions): Prepared[] {
  return policies.filter(({ source }) => mutates(source) || needsPinningWebhook(source, options))
}

function inValidate(policies: readonly Prepared[]): Prepared[] {
  return policies.filter(({ source }) => !mutates(source))
}

async function buildConfiguration(
  phase: WebhookPhase,
  policies: readonly Prepared[],
  run: WebhookInputs,
): Promise<WebhookConfiguration> {
  const { options, hashes } = run
  const { baseName = DEFAULT_BASE_NAME, labels, annotations } = options
  const grouped = await groupChecks(policies, run.passing)
  // Mutate has nothing to pin or seal in an object without labels.
  const entries =
    phase === 'mutate'
      ? grouped
      : (await Promise.all(grouped.map((entry) => splitOffUnlabelled(entry, options)))).flat()
  const names = await entryNames(
    entries.map(({ identity }) => identity),
    phase,
    baseName,
  )
  const all = await Promise.all(
    entries.map(async (entry, index) => {
      // The policies of one entry have the same selector, and so the same segment.
      const own = entry.sources[0] && hashes?.get(entry.sources[0])
      const isTrial = entry.sources.every(({ base }) => isOnTrial(base))
      const segment = own && isTrial ? markTrial(own) : own
      const address = { name: names[index] ?? '', segment }
      const webhook = await buildWithShortName(entry, address, phase, run)
      return { webhook, list: findList(run.lists, entry.sources) }
    }),
  )
  const built = all
    .filter(({ webhook }) => webhook.rules.length > 0)
    .sort((a, b) => compareTexts(a.webhook.name, b.webhook.name))
  const webhooks = built.map(({ webhook }) => webhook)
  const hasExtractors = policies.some(({ source: { base } }) =>
    base.images.some(({ isBuiltIn }) => !isBuiltIn || mayPin(base)),
  )
  const pinning = phase === 'mutate' ? built : []
  const further = await Promise.all([
    ...pinning.map(({ webhook }) => keepDigestsWebhooks(webhook, baseName, { hasExtractors })),
    ...pinning.map(({ webhook, list }) => buildTwins(webhook, list, baseName)),
  ])
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: phase === 'mutate' ? 'MutatingWebhookConfiguration' : 'ValidatingWebhookConfiguration',
    metadata: {
      name: withStaticSuffix(configurationName(phase, baseName), options),
      labels: { ...sortedByKey(labels ?? {}) },
      ...(annotations === undefined ? {} : { annotations: sortedByKey(annotations) }),
    },
    // Mutations come first, so that the image that is pinned and verified is the one that runs.
    // Every command escapes dollar signs, so it does not matter which of them wrote the webhooks.
    webhooks: [...(await buildMutating(policies, run)), ...webhooks, ...further.flat()].map(
      withEscapedDollars,
    ),
  }
}

/** Groups one phase's image policies and ValidatingPolicies into webhooks. */
async function groupChecks(policies: readonly Prepared[], passing: readonly PassingList[]) {
  const shared = await groupIntoEntries(inValidate(policies))
  const parts = (await Promise.all(shared.map((each) => splitByLists(each, passing)))).flat()
  return (await Promise.all(parts.map(splitOffNamed))).flat()
}

async function buildMutating(
  policies: readonly Prepared[],
  run: WebhookInputs,
): Promise<Webhook[]> {
  const { options, hashes } = run
  const entries = groupInOrder(policies.filter(({ source }) => mutates(source)))
  const identities = entries.map(({ identity }) => identity)
  const names = await entryNames(identities, 'mutate', options.baseName ?? DEFAULT_BASE_NAME)
  return Promise.all(
    entries.map(async (entry, index): Promise<Webhook> => {
      const own = entry.sources[0] && hashes?.get(entry.sources[0])
      const segment = own && (await addRange(own, entry, entries))
      const webhook = buildWebhook(entry, { name: names[index] ?? '', segment }, 'mutate', run)
      return { ...webhook, reinvocationPolicy: isReinvoked(entry) ? 'IfNeeded' : 'Never' }
    }),
  )
}

function sortedByKey(map: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(map).sort(([a], [b]) => compareTexts(a, b)))
}
