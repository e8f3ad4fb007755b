import type { CompiledPolicy } from '../../policy/types.ts'
import { formatUrlSegments, type UrlSegments } from '../../policy/url-segments.ts'
import { bootstrapCondition } from './bootstrap.ts'
import { NOT_MARKED_CONDITION } from './digest-map/conditions.ts'
import type { Entry } from './entries.ts'
import { withGeneratedNames } from './generated-name.ts'
import { ownRequestsCondition } from './own-requests.ts'
import { ownedCondition } from './owned.ts'
import { mutatingRules, toWebhookRules } from './rules.ts'
import { needsShortName, type Shorten } from './short-names.ts'
import { checksImages, type PolicySource } from './sources.ts'
import { getTimeout, type Shortened } from './timeout.ts'
import type {
  ByPhase,
  ClientConfig,
  Webhook,
  WebhookCondition,
  WebhookOptions,
  WebhookPhase,
} from './types.ts'
import { notListedCondition, notTheListCondition } from './verified-list/conditions.ts'
import { findList, type PlannedList } from './verified-list/lists.ts'
import { notPassingCondition } from './verified-list/passing/condition.ts'
import { findPassingList, type PassingList } from './verified-list/passing/plan.ts'
import { matchesOwnedWorkloads } from './verified-list/passing/requests.ts'
import { matchesWorkload, PODS } from './workloads.ts'

/** What all webhooks of a cluster are built from. */
export interface WebhookInputs {
  options: WebhookOptions
  lists: readonly PlannedList[]
  passing: readonly PassingList[]
  shortened?: Shortened | undefined
  hashes?: ReadonlyMap<PolicySource, string>
  /** Without it, URLs have all names. */
  shorten?: Shorten
}

export function buildWebhook(
  entry: Entry,
  { name, segment }: { name: string; segment: string | undefined },
  phase: WebhookPhase,
  run: WebhookInputs,
): Webhook {
  const { options } = run
  const { identity, matchPolicy, selectors, policies, signers } = entry
  const segments = { policies, signers: signers?.map(({ key }) => key), hashes: segment }
  const rules =
    phase === 'mutate'
      ? mutatingRules(toWebhookRules(entry.sources.flatMap(listMutatedForms)))
      : entry.rules
  const conditions = getConditions({ ...entry, rules }, phase, run)
  return {
    name,
    clientConfig: getClientConfig(entry, segments, phase, options),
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
    timeoutSeconds: getTimeout(entry, phase, options, run.shortened),
    admissionReviewVersions: ['v1'],
  }
}

/** Like `buildWebhook`, with a short name in the URL where the entry needs one. */
export async function buildWithShortName(
  ...[entry, address, phase, run]: Parameters<typeof buildWebhook>
): Promise<Webhook> {
  const webhook = buildWebhook(entry, address, phase, run)
  if (run.shorten === undefined || !needsShortName(entry, webhook, run.options)) return webhook
  const [policies, signers] = [entry.sources.map(getBase), entry.signers?.map(getBase)]
  const name = await run.shorten(entry.identity.route, policies, signers)
  const segments = { policies: [name], hashes: address.segment }
  return { ...webhook, clientConfig: getClientConfig(entry, segments, phase, run.options) }
}

function getBase({ base }: PolicySource): CompiledPolicy {
  return base
}

/** Custom workloads are neither pinned nor sealed, so they need no mutating webhook. */
function listMutatedForms({ base, variants }: PolicySource): CompiledPolicy[] {
  return [base, ...variants.filter(({ autogen }) => autogen !== 'extract')]
}

function getClientConfig(
  { identity }: Entry,
  names: UrlSegments,
  phase: WebhookPhase,
  { target, caBundle }: WebhookOptions,
): ClientConfig {
  const path = `/${identity.route}/${phase}/${formatUrlSegments(names)}`
  const ca = caBundle === undefined ? {} : { caBundle }
  const below = (base: ByPhase) => {
    const start = typeof base === 'string' ? base : base[phase]
    return `${start.replace(/\/+$/, '')}${path}`
  }
  if (target.kind === 'url') return { url: below(target.base), ...ca }
  const { namespace, name, port = 443 } = target
  return { service: { namespace, name, path: below(target.path ?? ''), port }, ...ca }
}

/** Two webhooks that pin can look up the same list, and only one of them may have the twin. */
function isMapped({ digestMap }: PlannedList, sources: readonly PolicySource[]): boolean {
  return sources.every(({ base }) => digestMap?.policies.includes(base))
}

function getConditions(
  { conditions, identity, sources, rules, selectors }: Entry,
  phase: WebhookPhase,
  { options, lists, passing }: WebhookInputs,
): WebhookCondition[] {
  const bootstrap = identity.failure === 'fail' ? bootstrapCondition(options) : undefined
  const ownRequests = ownRequestsCondition(rules, selectors.namespaceSelector)
  const mayAsk = !options.replacements?.skipsNoPod && matchesWorkload(rules, PODS, ['CREATE'])
  const list = mayAsk ? findList(lists, sources) : undefined
  const copied = matchesOwnedWorkloads(rules) ? findPassingList(passing, sources) : undefined
  const pins = phase === 'mutate' && sources.some(checksImages)
  return [
    ...(pins ? conditions.map(withGeneratedNames) : conditions),
    bootstrap,
    ownRequests,
    ownedCondition(sources, phase),
    notTheListCondition(rules, options),
    list && notListedCondition(list, phase),
    list && phase === 'mutate' && isMapped(list, sources) ? NOT_MARKED_CONDITION : undefined,
    copied && notPassingCondition(copied),
  ].filter((each) => each !== undefined)
}
