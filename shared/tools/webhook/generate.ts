import { loadRegex } from '../../cel/regex/load.ts'
import { DEFAULT_TIMEOUT_SECONDS, MAX_TIMEOUT_SECONDS } from '../../limits/review.ts'
import { isOnTrial } from '../../policy/trial.ts'
import { type CompiledPolicy, compareTexts } from '../../policy/types.ts'
import { markTrial } from '../../policy/url-hashes.ts'
import { bootstrapCondition } from './bootstrap.ts'
import { webhookEnvironment } from './conditions.ts'
import { type Entry, groupIntoEntries, type Prepared, preparePolicies } from './entries.ts'
import { keepDigestsWebhooks, keepsDigestsOnly } from './keep-digests.ts'
import { longUrls, manyClients } from './limits.ts'
import { findLockoutRisks } from './lockout.ts'
import { addRange, groupInOrder, isReinvoked } from './mutating.ts'
import { configurationName, DEFAULT_BASE_NAME, entryNames, withStaticSuffix } from './names.ts'
import { findUnselected, splitOffUnlabelled } from './object-selector.ts'
import { ownRequestsCondition } from './own-requests.ts'
import { ownedCondition } from './owned.ts'
import { acceptsMutating, findRejected } from './rejected.ts'
import { notListedCondition, notTheListCondition } from './replacements/conditions.ts'
import { findList, type PlannedList, planLists } from './replacements/lists.ts'
import { noteObstacle } from './replacements/obstacles.ts'
import { splitOffPinning } from './replacements/pinning.ts'
import { mutatingRules, toWebhookRules } from './rules.ts'
import {
  checksImages,
  getForms,
  groupPolicySources,
  mutates,
  type PolicySource,
} from './sources.ts'
import type {
  ByPhase,
  ClientConfig,
  GeneratedWebhooks,
  Webhook,
  WebhookCondition,
  WebhookConfiguration,
  WebhookNote,
  WebhookOptions,
  WebhookPhase,
} from './types.ts'
import { createUrlSegments } from './url-segment.ts'
import { validateWebhookConfiguration } from './validate.ts'
import { matchesWorkload, PODS } from './workloads.ts'

/**
 * Generates a cluster's webhook configurations, following Kyverno's webhook controller. The output
 * is byte-identical for any order of `policies`. `errors` reports duplicate policy names,
 * unsatisfiable selectors, and anything the API server would reject.
 */
export async function generateWebhooks(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<GeneratedWebhooks> {
  const { sources, prepared, plan, notes, errors } = await prepare(policies, options)
  const run = { options, lists: plan.lists, hashes: await hashUrls(sources, options) }
  const whole = await buildConfiguration('mutate', inMutate(prepared, options), run)
  const { mutating, pinning } = splitOffPinning(whole, options)
  const validating = await buildConfiguration('validate', inValidate(prepared), run)
  // The last one is applied first, so that pinning does not pause while it moves there.
  const all = [...(pinning ? [pinning] : []), mutating, validating]
  notes.push(...plan.obstacles.map(noteObstacle))
  for (const configuration of all) {
    errors.push(...validateWebhookConfiguration(configuration, options))
    errors.push(...longUrls(configuration))
    notes.push(...manyClients(configuration))
  }
  errors.push(...findRejected(prepared, inMutate(prepared, options), options))
  const others = prepared.filter(({ source }) => !checksImages(source))
  const risks = others.flatMap((policy) => [
    ...findLockoutRisks(policy, options),
    ...(mutates(policy.source) ? [] : findUnselected(policy.source, options)),
  ])
  // An API server reads only the folders that it was started with, so manifests keep both.
  const hasMutating =
    others.length === 0 ||
    others.length < prepared.length ||
    sources.some(mutates) ||
    options.isStatic
  const configurations = hasMutating && acceptsMutating(options) ? all : [validating]
  return { mutating, ...(pinning && { pinning }), validating, configurations, notes, risks, errors }
}

async function prepare(policies: readonly CompiledPolicy[], options: WebhookOptions) {
  const { sources, errors } = groupPolicySources(policies)
  const notes: WebhookNote[] = []
  const environment = webhookEnvironment(options.minor, await loadRegex())
  const prepared = await preparePolicies(sources, environment, options, { notes, errors })
  const plan = await planLists(prepared, inMutate(prepared, options), options)
  return { sources, prepared, plan, notes, errors }
}

/** What one policy needs an API server to send in one phase. */
export interface NeededWebhook {
  source: PolicySource
  phase: WebhookPhase
  webhook: Webhook
}

/** The webhooks that each policy would get if it shared none with another. */
export async function listNeededWebhooks(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): Promise<NeededWebhook[]> {
  const { prepared, plan } = await prepare(policies, options)
  const run = { options, lists: plan.lists }
  const needed: NeededWebhook[] = []
  for (const phase of ['validate', 'mutate'] as const) {
    for (const policy of phase === 'mutate' ? inMutate(prepared, options) : inValidate(prepared)) {
      for (const webhook of (await buildConfiguration(phase, [policy], run)).webhooks)
        if (!keepsDigestsOnly(webhook)) needed.push({ source: policy.source, phase, webhook })
    }
  }
  return needed
}

/** The lists that the webhooks of these policies ask for, and the policies that stand in their way. */
export async function planReplacements(
  policies: readonly CompiledPolicy[],
  options: WebhookOptions,
): ReturnType<typeof planLists> {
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

function inMutate(policies: readonly Prepared[], { onMissing }: WebhookOptions): Prepared[] {
  const sources = policies.map(({ source }) => source).filter(checksImages)
  const needing = onMissing === 'deny' ? sources : ivpolsNeedingMutation(sources)
  return policies.filter(({ source }) => mutates(source) || needing.includes(source))
}

function inValidate(policies: readonly Prepared[]): Prepared[] {
  return policies.filter(({ source }) => !mutates(source))
}

/** The policies that need the mutate phase. As in Kyverno, those with `mutateDigest`. */
export function ivpolsNeedingMutation(sources: readonly PolicySource[]): PolicySource[] {
  return sources.filter(({ base }) => base.mutateDigest)
}

/** What all webhooks of a cluster are built from. */
interface Run {
  options: WebhookOptions
  lists: readonly PlannedList[]
  hashes?: ReadonlyMap<PolicySource, string>
}

async function buildConfiguration(
  phase: WebhookPhase,
  policies: readonly Prepared[],
  run: Run,
): Promise<WebhookConfiguration> {
  const { options, hashes } = run
  const { baseName = DEFAULT_BASE_NAME, labels, annotations } = options
  const grouped = await groupIntoEntries(inValidate(policies))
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
  const webhooks = entries
    .map((entry, index) => {
      // The policies of one entry have the same selector, and so the same segment.
      const own = entry.sources[0] && hashes?.get(entry.sources[0])
      const isTrial = entry.sources.every(({ base }) => isOnTrial(base, options))
      const segment = own && isTrial ? markTrial(own) : own
      return buildWebhook(entry, { name: names[index] ?? '', segment }, phase, run)
    })
    .filter(({ rules }) => rules.length > 0)
    .sort((a, b) => compareTexts(a.name, b.name))
  const hasExtractors = policies.some(({ source }) => source.base.images.length > 0)
  const keeping = await Promise.all(
    (phase === 'mutate' ? webhooks : []).map((each) =>
      keepDigestsWebhooks(each, baseName, { hasExtractors }),
    ),
  )
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: phase === 'mutate' ? 'MutatingWebhookConfiguration' : 'ValidatingWebhookConfiguration',
    metadata: {
      name: withStaticSuffix(configurationName(phase, baseName), options),
      labels: { ...sortedByKey(labels ?? {}) },
      ...(annotations === undefined ? {} : { annotations: sortedByKey(annotations) }),
    },
    // Mutations come first, so that the image that is pinned and verified is the one that runs.
    webhooks: [...(await buildMutating(policies, run)), ...webhooks, ...keeping.flat()],
  }
}

async function buildMutating(policies: readonly Prepared[], run: Run): Promise<Webhook[]> {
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

/** Custom workloads are neither pinned nor sealed, so they need no mutating webhook. */
function listMutatedForms({ base, variants }: PolicySource): CompiledPolicy[] {
  return [base, ...variants.filter(({ autogen }) => autogen !== 'extract')]
}

function sortedByKey(map: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(map).sort(([a], [b]) => compareTexts(a, b)))
}

function buildWebhook(
  entry: Entry,
  { name, segment }: { name: string; segment: string | undefined },
  phase: WebhookPhase,
  run: Run,
): Webhook {
  const { options } = run
  const { identity, matchPolicy, selectors } = entry
  const rules =
    phase === 'mutate'
      ? mutatingRules(toWebhookRules(entry.sources.flatMap(listMutatedForms)))
      : entry.rules
  const conditions = getConditions({ ...entry, rules }, phase, run)
  return {
    name,
    clientConfig: getClientConfig(entry, segment, phase, options),
    rules,
    failurePolicy: identity.failure === 'fail' ? 'Fail' : 'Ignore',
    matchPolicy,
    namespaceSelector: selectors.namespaceSelector ?? {},
    objectSelector: selectors.objectSelector ?? {},
    ...(conditions.length === 0 ? {} : { matchConditions: conditions }),
    // The seal covers the object as this phase leaves it, so a later mutation must reinvoke it.
    ...(phase === 'mutate' ? { reinvocationPolicy: 'IfNeeded' as const } : {}),
    // A call stores nothing. With `Some` or `Unknown` the API server would refuse every dry run.
    sideEffects: 'NoneOnDryRun',
    timeoutSeconds: getTimeout(entry, phase, options),
    admissionReviewVersions: ['v1'],
  }
}

function getTimeout(
  { timeoutSeconds }: Entry,
  phase: WebhookPhase,
  { timeouts }: WebhookOptions,
): number {
  const seconds = timeoutSeconds ?? timeouts?.[`${phase}Seconds`] ?? DEFAULT_TIMEOUT_SECONDS
  return Math.min(MAX_TIMEOUT_SECONDS, Math.max(1, seconds))
}

function getClientConfig(
  { identity, policies }: Entry,
  segment: string | undefined,
  phase: WebhookPhase,
  { target, caBundle }: WebhookOptions,
): ClientConfig {
  const path = `/${identity.route}/${phase}/${policies.concat(segment ?? []).join('/')}`
  const ca = caBundle === undefined ? {} : { caBundle }
  const below = (base: ByPhase) => {
    const start = typeof base === 'string' ? base : base[phase]
    return `${start.replace(/\/+$/, '')}${path}`
  }
  if (target.kind === 'url') return { url: below(target.base), ...ca }
  const { namespace, name, port = 443 } = target
  return { service: { namespace, name, path: below(target.path ?? ''), port }, ...ca }
}

function getConditions(
  { conditions, identity, sources, rules, selectors }: Entry,
  phase: WebhookPhase,
  { options, lists }: Run,
): WebhookCondition[] {
  const bootstrap = identity.failure === 'fail' ? bootstrapCondition(options) : undefined
  const ownRequests = ownRequestsCondition(rules, selectors.namespaceSelector)
  const mayAsk = !options.replacements?.skipsNoPod && matchesWorkload(rules, PODS, ['CREATE'])
  const list = mayAsk ? findList(lists, sources) : undefined
  return [
    ...conditions,
    bootstrap,
    ownRequests,
    ownedCondition(sources, phase),
    notTheListCondition(rules, options),
    list && notListedCondition(list, phase),
  ].filter((each) => each !== undefined)
}
