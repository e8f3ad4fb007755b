import { type KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import {
  findResource,
  findTopOwner,
  isBelowTop,
  isStored,
  type StoredOwner,
} from '#shared/cluster/owners.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import type { PolicyReportResult, ReportApi } from '#shared/events/policy-report.ts'
import { getCollectionOf, readStoredReport, saveReport } from '#shared/events/report-store.ts'
import {
  buildReport,
  buildResult,
  getReportName,
  NO_POLICY,
  type Outcome,
  PROCESSES,
} from '#shared/events/stored-report.ts'
import { isValidatingKind } from '#shared/policy/types.ts'
import { isFinding, type ReviewSubject } from './subject.ts'

/** Tries of a report that somebody else writes at the same moment, such as another instance. */
const MAX_TRIES = 3

/** What one admitted request means for the report of its top owner. */
export interface ReportUpdate {
  /** Empty for a cluster-scoped object. */
  namespace: string
  /** The object, or else its controller: the way to the top owner starts here. */
  start: StoredOwner
  /** The resource of `start`. */
  resource: string
  /** The request is about `start` itself, so it replaces what earlier requests said. */
  isDirect: boolean
  outcomes: readonly Outcome[]
}

/**
 * Undefined if there is nothing to report. Passes count only for the update of a top owner, where
 * they may end an earlier finding: a report for every admission would fill etcd. A Scale or an
 * `exec` says nothing about what is stored, so it neither adds a finding nor ends one.
 */
export function toReportUpdate(
  events: readonly PolicyEvent[],
  subject: ReviewSubject,
): ReportUpdate | undefined {
  const { namespace = '', object, isNew, isDenied } = subject
  const controller =
    isBelowTop(object) && isStored(subject.controller) ? subject.controller : undefined
  const start = controller ?? object
  if (isDenied || !isStored(start) || subject.via !== undefined) return undefined
  const isDirect = controller === undefined
  const ofWorkload = findResource(start)
  const reported = events.filter((event) => ofWorkload || (isDirect && isAboutObject(event)))
  const resource = ofWorkload ?? reported[0]?.resource.resource
  if (resource === undefined) return undefined
  const outcomes = reported
    .filter(({ operation }) => operation === 'CREATE' || operation === 'UPDATE')
    .filter((event) => isFinding(event) || (isDirect && !isNew && event.status === 'pass'))
    .map(toOutcome)
  return outcomes.length === 0 ? undefined : { namespace, start, resource, isDirect, outcomes }
}

/**
 * True for a ValidatingPolicy's result that gets a report although it is about no workload. The
 * sink has to get the object, and must never be able to get a Secret.
 */
function isAboutObject({ policyKind, resource }: PolicyEvent): boolean {
  const isSecret = resource.group === '' && resource.resource === 'secrets'
  return isValidatingKind(policyKind) && resource.subresource === undefined && !isSecret
}

function toOutcome(event: PolicyEvent): Outcome {
  return {
    policy: event.policy ?? NO_POLICY,
    isValidating: isValidatingKind(event.policyKind),
    validationIndex: event.validationIndex,
    result: event.status,
    message: event.message ?? 'success',
    category: event.category,
    severity: event.severity,
    time: Date.parse(event.time),
    images: event.status === 'pass' ? [] : event.images.map(({ image }) => image),
    reasons: event.reasons ?? [],
  }
}

export function hasFindings({ outcomes }: ReportUpdate): boolean {
  return outcomes.some(({ result }) => result !== 'pass')
}

/** Merges an update into the top owner's report, which the audit may keep too. */
export async function updateReport(
  client: KubeClient,
  api: ReportApi,
  update: ReportUpdate,
): Promise<void> {
  const { namespace, start, resource } = update
  // Passes alone create no report, so they need no proof that the owner exists.
  const owner = hasFindings(update) ? await findTopOwner(client, namespace, start, resource) : start
  if (owner === undefined) return
  const subject = { ...owner, namespace }
  const results = update.outcomes.map((each) => buildResult(subject, 'admission', each))
  for (let tries = 1; ; tries++) {
    const found = await client.get(getCollectionOf(api, namespace), getReportName(subject))
    const stored = found && readStoredReport(found)
    if (stored !== undefined && stored.writer === undefined) return
    const before = stored?.results ?? []
    const merged = results.reduce((all, result) => merge(all, result, update.isDirect), before)
    if (merged === before) return
    const report = buildReport(subject, stored?.writer === 'audit' ? 'audit' : 'admission', merged)
    try {
      await saveReport(client, api, report, stored)
      return
    } catch (thrown) {
      const isConflict = thrown instanceof KubeStatusError && thrown.status === 409
      if (!isConflict || tries === MAX_TRIES) throw thrown
    }
  }
}

/**
 * Returns `results` itself if nothing changes. A finding of the audit is never changed, since only
 * the audit knows what still runs, and so the two writers do not take turns.
 */
function merge(
  results: readonly PolicyReportResult[],
  next: PolicyReportResult,
  isDirect: boolean,
): readonly PolicyReportResult[] {
  const isPass = next.result === 'pass'
  const isOfPolicy = ({ policy, source }: PolicyReportResult) =>
    policy === next.policy && source === next.source
  const isOutdated = (each: PolicyReportResult) =>
    isOfPolicy(each) &&
    (each.result === 'pass'
      ? !isPass
      : isDirect && each.properties?.process === PROCESSES.admission)
  const kept = results.filter((each) => !isOutdated(each))
  const isKnown = isPass
    ? kept.some(isOfPolicy)
    : kept.some(({ properties }) => properties?.resultID === next.properties?.resultID)
  if (kept.length === results.length && (isKnown || isPass)) return results
  return isKnown ? kept : [...kept, next]
}
