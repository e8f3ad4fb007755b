import type { FieldFix } from '../report.ts'
import type { Attribution, FieldDemand, TracedField } from './origin.ts'

/** The most failing alternatives that are searched for guards, because the search is quadratic. */
const MAX_WEIGHED_DEMANDS = 64

/** True if `way` is only a guard for `other`. `isBefore` is their order in the expression. */
type GuardRule = (way: Attribution, other: Attribution, isBefore: boolean) => boolean

const OBJECT_IDENTITY = new Set<unknown>(['name', 'generateName', 'namespace'])
const MARKS = new Set<unknown>(['labels', 'annotations', 'ownerReferences', 'deletionTimestamp'])

/** The rules are tried in order. None is symmetric, so one alternative always remains. */
const GUARDS: readonly GuardRule[] = [
  // !has(x) || x.y == 1
  (way, other) => isPresenceGuard(way, other) && !isPresenceGuard(other, way),
  // object.metadata.namespace == 'kube-system' || …
  (way, other) => renamesObject(way) && !renamesObject(other),
  // c.name == 'istio-proxy' || c.tty == false
  (way, other) => picksItem(way, other, 'kind'),
  (way, other) => picksItem(way, other, 'name'),
  // A label exempts, unless it follows a premise: type != 'LoadBalancer' || 'owner' in labels
  (way, other, isBefore) =>
    isAboutMarks(way) &&
    !isAboutMarks(other) &&
    (isBefore || other.demands.some(({ need }) => need === 'meet')),
]

/** No change to a field would help. */
export const BLOCKED: Attribution = { demands: [], isBlocked: true }

export function attributeTo(
  fields: readonly TracedField[],
  need: FieldDemand['need'],
  fix?: FieldFix,
): Attribution {
  if (fields.length === 0) return BLOCKED
  const demands: FieldDemand[] = []
  for (const field of fields) demands.push({ field, need, fix, isAlternative: false })
  return { demands, isBlocked: false }
}

/** Combines attributions that must all be resolved. */
export function allOf(attributions: readonly Attribution[]): Attribution {
  if (attributions.length <= 1) return attributions[0] ?? BLOCKED
  const demands: FieldDemand[] = []
  let isBlocked = false
  for (const attribution of attributions) {
    isBlocked ||= attribution.isBlocked
    for (const demand of attribution.demands) demands.push(demand)
  }
  return { demands, isBlocked }
}

/** Marks the fields as alternatives, because it is unclear which of them to change. */
export function markUndecided({ demands, isBlocked }: Attribution): Attribution {
  const open: FieldDemand[] = []
  for (const { field, need } of demands)
    open.push({ field, need, fix: undefined, isAlternative: true })
  return { demands: open, isBlocked }
}

/**
 * Returns one demand per field, most relevant first. A missing parent is replaced by its children.
 */
export function rankDemands(demands: readonly FieldDemand[]): readonly FieldDemand[] {
  if (demands.length <= 1) return demands
  const byField = new Map<TracedField, FieldDemand>()
  for (const demand of demands) {
    const known = byField.get(demand.field)
    const saysMore = !known || (!known.fix && !demand.isAlternative)
    if (saysMore) byField.set(demand.field, demand)
  }
  for (const { field } of demands) {
    for (let at = field.parent; at && at.value === undefined; at = at.parent) byField.delete(at)
  }
  return [...byField.values()].sort((a, b) => getRank(a) - getRank(b))
}

function getRank({ field, isAlternative }: FieldDemand): number {
  if (!isAlternative) return 0
  return field.value === undefined ? 2 : 1
}

/**
 * Combines alternatives, of which one must be resolved. Fixes are kept only if the others are
 * guards or exemptions.
 */
export function oneOf(attributions: readonly Attribution[]): Attribution {
  let ways = attributions.filter((way) => !way.isBlocked)
  if (ways.length === 0) return markUndecided(allOf(attributions))
  const count = ways.reduce((sum, way) => sum + way.demands.length, 0)
  const largest = ways.reduce((most, way) => Math.max(most, way.demands.length), 0)
  for (const isGuard of GUARDS) {
    if (ways.length === 1 || count - largest > MAX_WEIGHED_DEMANDS) break
    ways = ways.filter(
      (way, i, all) => !all.some((other, j) => i !== j && isGuard(way, other, i < j)),
    )
  }
  return ways.length === 1 ? allOf(ways) : markUndecided(allOf(ways))
}

function isPresenceGuard(way: Attribution, other: Attribution): boolean {
  return way.demands.every(
    ({ field, need }) =>
      need === 'absent' && other.demands.some((each) => each.field.isWithin(field)),
  )
}

function renamesObject({ demands }: Attribution): boolean {
  return demands.every(
    ({ field }) => field.parent?.step === 'metadata' && OBJECT_IDENTITY.has(field.step),
  )
}

function picksItem(way: Attribution, other: Attribution, key: string): boolean {
  return way.demands.every(
    ({ field: { step, parent } }) =>
      step === key &&
      typeof parent?.step === 'number' &&
      other.demands.some(({ field }) => field.step !== key && field.isWithin(parent)),
  )
}

function isAboutMarks({ demands }: Attribution): boolean {
  return demands.every(({ field }) => isMark(field))
}

function isMark({ parent, step }: TracedField): boolean {
  return parent !== undefined && (parent.step === 'metadata' ? MARKS.has(step) : isMark(parent))
}
