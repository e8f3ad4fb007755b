import { isForbidden, type KubeClient } from '../../../cluster/kube-client.ts'
import { objectsAt, stringAt, stringsAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import {
  EXEMPT_VERB,
  PINNED_VERB,
  toHourVerb,
  UNLISTED_NAME,
  VERIFIED_ACCOUNT,
  VERIFIED_BINDING,
  VERIFIED_GROUP,
  VERIFIED_ROLE,
} from '../../webhook/verified-list/names.ts'

// The verified list is stored in a ClusterRole. docs/reference/formats.md describes the format.

export const HOUR_MS = 3_600_000

/** How far the clock of another refresh may be ahead, in hours. */
const CLOCK_SKEW_HOURS = 1

/** Records the policy set and settings that the functions ran at the last successful refresh. */
export const RUNNING_ANNOTATION = 'countersign.dev/confirmed'

/**
 * Records the earliest expiry among the entries that workloads need. It is set only if an unused
 * entry expires earlier. It has to be stored, because only a refresh knows which entries are
 * needed.
 */
export const NEEDED_ANNOTATION = 'countersign.dev/needed-until'

/**
 * Set while the cluster's webhooks may not fit the hashes of the deployed policies. It has the value
 * that `RUNNING_ANNOTATION` had before those hashes changed.
 */
export const UNSYNCED_ANNOTATION = 'countersign.dev/unsynced-since'

/** Records how many workloads would come back. recorded-forecast.ts has its format. */
export const FORECAST_ANNOTATION = 'countersign.dev/forecast'

/** Records which signers' policies the entries were verified with. added-signers.ts has its format. */
export const SIGNERS_ANNOTATION = 'countersign.dev/signers'

const RBAC = { apiVersion: 'rbac.authorization.k8s.io/v1', namespace: '' }
export const CLUSTER_ROLES = { ...RBAC, resource: 'clusterroles' }
export const CLUSTER_ROLE_BINDINGS = { ...RBAC, resource: 'clusterrolebindings' }

/** An entry says that one Pod's images, in one namespace, passed the policies of one webhook. */
export interface Entry {
  /** The hash of those policies. */
  hash: string
  name: string
  /** The entry is valid from `from` to `until`. Both are full hours, in epoch milliseconds. */
  from: number
  until: number
  /** One of its images passed only by an exception for its tag. It expires no later than that does. */
  isExempt?: true
}

export interface StoredList {
  role: JsonObject
  /** The entries that have not expired. */
  entries: Entry[]
  /** The value of `RUNNING_ANNOTATION`, or the empty string. */
  running: string
  /** The value of `NEEDED_ANNOTATION`, epoch milliseconds. */
  neededUntil?: number | undefined
  /** The value of `UNSYNCED_ANNOTATION`. */
  unsynced?: string | undefined
  /** The value of `FORECAST_ANNOTATION`, which may be outdated. */
  forecast?: string | undefined
  /** The value of `SIGNERS_ANNOTATION`. */
  signers?: string | undefined
  /**
   * Describes content of the role that no refresh would write. `entries` leaves that content out.
   */
  edited?: string
}

export interface ListClock {
  validHours: number
  /** Epoch milliseconds. */
  now: number
}

/**
 * Reads the verified list. Returns undefined if the cluster has no such role. Throws as
 * `KubeClient` does.
 */
export async function readList(
  client: KubeClient,
  clock: ListClock,
): Promise<StoredList | undefined> {
  const role = await client.get(CLUSTER_ROLES, VERIFIED_ROLE)
  return role && parseRole(role, clock)
}

/**
 * Whether the role is bound to the service account whose rights the webhooks' match conditions
 * check. Returns undefined if the login may not read the binding.
 */
export async function isListBound(client: KubeClient): Promise<boolean | undefined> {
  try {
    const binding = await client.get(CLUSTER_ROLE_BINDINGS, VERIFIED_BINDING)
    return (
      stringAt(binding, 'roleRef', 'name') === VERIFIED_ROLE &&
      objectsAt(binding, 'subjects').some(
        ({ kind, namespace, name }) =>
          kind === 'ServiceAccount' &&
          namespace === VERIFIED_ACCOUNT.namespace &&
          name === VERIFIED_ACCOUNT.name,
      )
    )
  } catch (thrown) {
    if (isForbidden(thrown)) return undefined
    throw thrown
  }
}

/**
 * How long an entry that is verified now is valid. The previous hour is included for an API server
 * whose clock is behind.
 */
export function getValidity({ validHours, now }: ListClock): Pick<Entry, 'from' | 'until'> {
  const hour = Math.floor(now / HOUR_MS) * HOUR_MS
  return { from: hour - HOUR_MS, until: hour + validHours * HOUR_MS }
}

/**
 * When the first of the entries expires, epoch milliseconds. Those that end before `neededUntil`
 * or rest on an exception count only if there are no others. Undefined if there is no entry.
 */
export function findFirstEnd(entries: readonly Entry[], neededUntil = 0): number | undefined {
  const needed = entries.filter(({ until, isExempt }) => until >= neededUntil && !isExempt)
  return entries.length === 0
    ? undefined
    : (needed.length > 0 ? needed : entries).reduce(
        (first, { until }) => Math.min(first, until),
        Number.POSITIVE_INFINITY,
      )
}

/** Formats an expiry time as RFC 3339. */
export function formatEnd(until: number): string {
  return new Date(until).toISOString().replace('.000', '')
}

export function parseRole(role: JsonObject, clock: ListClock): StoredList {
  const read = (annotation: string) => stringAt(role, 'metadata', 'annotations', annotation)
  const recorded = {
    role,
    running: read(RUNNING_ANNOTATION),
    unsynced: read(UNSYNCED_ANNOTATION) || undefined,
    forecast: read(FORECAST_ANNOTATION) || undefined,
    signers: read(SIGNERS_ANNOTATION) || undefined,
  }
  if (role.aggregationRule != null)
    return { ...recorded, entries: [], edited: 'an aggregationRule' }
  const rules = objectsAt(role, 'rules').map(parseRule)
  const latest = getValidity(clock).until + CLOCK_SKEW_HOURS * HOUR_MS
  const all = rules.flatMap((each) => each ?? [])
  const valid = all.filter(
    ({ from, until }) => from <= clock.now && until > clock.now && until <= latest,
  )
  const entries = groupsOf(valid, getEntryKey).map(([first]) => first)
  const needed = Date.parse(read(NEEDED_ANNOTATION))
  const list = { ...recorded, entries, neededUntil: Number.isNaN(needed) ? undefined : needed }
  if (rules.includes(undefined)) return { ...list, edited: 'rules that a refresh did not write' }
  return all.some(({ until }) => until > latest)
    ? { ...list, edited: `entries that are valid for more than ${clock.validHours} hours` }
    : list
}

export function getEntryKey({ hash, name }: Pick<Entry, 'hash' | 'name'>): string {
  return `${hash} ${name}`
}

/**
 * Writes one rule for each hash and validity. Every rule has `resourceNames`, because RBAC reads a
 * rule without them as allowing every name.
 */
export function formatRules(entries: readonly Entry[]): JsonObject[] {
  const sorted = entries.toSorted(
    (a, b) =>
      compareTexts(a.hash, b.hash) ||
      a.until - b.until ||
      a.from - b.from ||
      Number(a.isExempt ?? false) - Number(b.isExempt ?? false) ||
      compareTexts(a.name, b.name),
  )
  return groupsOf(sorted, getRuleKey).map((same) =>
    formatRule(
      same[0],
      same.map(({ name }) => name),
    ),
  )
}

/** Entries with the same key share a rule. */
export function getRuleKey({ hash, from, until, isExempt }: Entry): string {
  return `${hash} ${from} ${until} ${isExempt === true}`
}

export function formatRule(
  { hash, from, until, isExempt }: Omit<Entry, 'name'>,
  names: string[],
): JsonObject {
  const hours = Array.from({ length: (until - from) / HOUR_MS }, (_, at) =>
    toHourVerb(from + at * HOUR_MS),
  )
  return {
    verbs: [PINNED_VERB, ...(isExempt ? [EXEMPT_VERB] : []), ...hours],
    apiGroups: [VERIFIED_GROUP],
    resources: [hash],
    resourceNames: names,
  }
}

/** Returns the rule's entries, or undefined unless a refresh would write exactly this rule. */
function parseRule(rule: JsonObject): Entry[] | undefined {
  const [hash = ''] = stringsAt(rule, 'resources')
  const [, ...verbs] = stringsAt(rule, 'verbs')
  const hours = verbs.filter((verb) => verb !== EXEMPT_VERB)
  const mark = verbs.includes(EXEMPT_VERB) && ({ isExempt: true } as const)
  const names = stringsAt(rule, 'resourceNames')
  const from = Date.parse(`${hours[0]}:00:00Z`)
  const span = { hash, from, until: from + hours.length * HOUR_MS, ...mark }
  const isOurs =
    /^[\w-]+$/.test(hash) &&
    !Number.isNaN(from) &&
    names.length > 0 &&
    !names.includes(UNLISTED_NAME) &&
    isJsonEqual(rule, formatRule(span, names))
  return isOurs ? names.map((name) => ({ ...span, name })) : undefined
}
