import { fieldAt, getName, objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { getIdentity, placed } from '../../apiserver/input/cluster.ts'
import { isMetered } from '../../apiserver/kinds/plugins/quota-usage.ts'
import { grouped } from '../../grouped.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput } from '../input.ts'
import type { PolicyInForce } from './bindings.ts'
import { getApply, getScanned } from './gather.ts'
import type { GivenObject } from './given.ts'
import { BINDING, getKind, isAdmissionRule, POLICY } from './kinds.ts'
import type { Conflict } from './name-conflicts.ts'

const LIMIT_KINDS = ['ResourceQuota', 'LimitRange']
const WORKLOAD_KINDS = new Set(['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob', 'Job', 'Pod'])
const ADVICE = "give the cluster's version with --policies, or scan each cluster by itself"

function describeConflict({ versions: [first], differing }: Conflict): string {
  const name = ({ apply }: GivenObject) => apply || 'the plain files'
  return `${getKind(first)} ${JSON.stringify(getName(first.object))} differs between ${name(first)} and ${name(differing)}`
}

/** Reports the conflicts for which an apply without a version of its own has no safe reading. */
export function reportConflicts(
  conflicts: readonly Conflict[],
  { files, isComplete }: ScanInput,
  diagnostics: ScanDiagnostics,
): void {
  const { size } = new Set(files.map(getApply))
  for (const each of conflicts.filter(({ applies }) => applies.size < size)) {
    const place = each.differing.locate?.('metadata.name')
    const subject = describeConflict(each)
    if (isComplete)
      diagnostics.addError(`${subject}, but --complete needs one version: ${ADVICE}`, place)
    else if (isAdmissionRule(each.differing))
      diagnostics.notice(
        'assumed',
        `${subject}; the first version is used to decide which of the other files it matches`,
        place,
      )
  }
}

/** Makes a policy unknown in an apply that does not say which version of it is in force. */
export function withConflictingPolicies(
  applied: readonly PolicyInForce[],
  conflicts: readonly Conflict[],
): readonly PolicyInForce[] {
  if (conflicts.length === 0) return applied
  const find = (kind: string, name: string | undefined) =>
    conflicts.find(
      ({ differing }) => getKind(differing) === kind && getName(differing.object) === name,
    )
  return applied.map((each) => {
    const { policy } = each
    const ofBinding = find(BINDING, policy.bindings[0]?.name)
    const conflict = ofBinding ?? find(POLICY, policy.name)
    if (conflict === undefined) return each
    // Another version of the binding may select what this one does not.
    const bindings = policy.bindings.map((one) =>
      ofBinding ? { ...one, criteria: undefined } : one,
    )
    const unknownReason = `${describeConflict(conflict)}; ${ADVICE}`
    return { policy: { ...policy, bindings }, unknownReason }
  })
}

/** The conflicts that the API server's own plugins depend on, by namespace. */
export function groupConflicts(conflicts: readonly Conflict[]): Map<string, Conflict[]> {
  const read = conflicts.filter(({ differing }) =>
    ['Namespace', ...LIMIT_KINDS].includes(getKind(differing)),
  )
  return grouped(
    read,
    ({ differing: { object } }) => stringAt(object, 'metadata', 'namespace') || getName(object),
  )
}

/** Why the API server's verdict on a write to this resource is unknown, if it is. */
export function findUnknownReason(conflicts: readonly Conflict[], resource: string) {
  const conflict = conflicts.find(({ versions }) =>
    versions.some(({ object }) => canRefuse(object, resource)),
  )
  return conflict && `${describeConflict(conflict)}; ${ADVICE}`
}

function canRefuse(object: JsonObject, resource: string): boolean {
  if (object.kind === 'LimitRange') return ['pods', 'persistentvolumeclaims'].includes(resource)
  if (object.kind === 'ResourceQuota')
    return Object.keys(objectAt(object, 'spec', 'hard')).some((name) => isMetered(resource, name))
  const level = fieldAt(object, 'metadata', 'labels', 'pod-security.kubernetes.io/enforce')
  return resource === 'pods' && level !== undefined && level !== 'privileged'
}

/**
 * Two applies that render the same workload are meant for different clusters, so the quota or
 * LimitRange of one does not hold in the other. Returns the identities of those, by apply.
 */
export function findLimitsOfOtherApplies(
  given: readonly GivenObject[],
  { files, namespace }: ScanInput,
): Map<string, Set<string>> {
  const limitsOfOthers = new Map<string, Set<string>>()
  const limits = given.filter((each) => LIMIT_KINDS.includes(getKind(each)))
  const scanned = limits.filter(({ from }) => from === 'files')
  if (scanned.length === 0 || new Set(files.map(getApply)).size === 1) return limitsOfOthers
  const identify = ({ object }: GivenObject) => getIdentity(placed(object, namespace))
  const scope = ({ apply, object }: GivenObject) =>
    `${apply} ${stringAt(placed(object, namespace), 'metadata', 'namespace')}`
  const held = new Set(limits.filter(({ from }) => from !== 'files').map(identify))
  const byScope = grouped(scanned, scope)
  // Only names are kept, since the workloads are most of a repository.
  const workloads: { apply: string; identity: string; limits: string[] }[] = []
  for (const each of getScanned(files, WORKLOAD_KINDS, ({ object }) => getName(object) !== '')) {
    const own = byScope.get(scope(each))?.map(identify) ?? []
    workloads.push({ apply: each.apply ?? '', identity: identify(each), limits: own })
  }
  for (const copies of grouped(workloads, ({ identity }) => identity).values()) {
    const all = [...new Set(copies.flatMap((each) => each.limits))].filter((id) => !held.has(id))
    for (const { apply, limits: own } of copies) {
      for (const identity of all.filter((id) => !own.includes(id)))
        limitsOfOthers.set(apply, (limitsOfOthers.get(apply) ?? new Set<string>()).add(identity))
    }
  }
  return limitsOfOthers
}
